using Microsoft.Data.Sqlite;
using Pryv.Consensus.Log;
using Pryv.Internal.V1;
using Pryvd.Membership;
using Pryvd.Sessions;
using Pryvd.Store;
using Pryvd.Tests.Store;

namespace Pryvd.Tests.Membership;

/// <summary>Invariant 2, G3: the log of a candidate starts at a state that is durable.</summary>
public sealed class CandidateFlowTests : IDisposable
{
    private readonly Folder _folder = new();
    private readonly SqliteConnection _reader;

    /// <summary>
    /// Opens a second reader on the state, so that SQLite does not checkpoint its WAL when the daemon closes the database.
    /// </summary>
    public CandidateFlowTests()
    {
        StateStore.Open(_folder.Path).Dispose();
        _reader = new SqliteConnection($"Data Source={_folder.File("state-0.db")};Pooling=False");
        _reader.Open();
        ExecuteOnReader("BEGIN; SELECT log_index FROM applied");
        using var store = StateStore.Open(_folder.Path);
        store.ApplyBatch(RandomLog.Generate(3, 50));
    }

    private DataFolder Data => DataFolder.Create(_folder.Path, null);

    public void Dispose()
    {
        _reader.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public void The_base_state_of_a_new_log_survives_a_power_cut()
    {
        ExecuteOnReader("COMMIT");
        Assert.True(CandidateFlow.TryCreateLog(Data, Admitted()));

        // The WAL was never flushed, so a power cut loses it.
        using var afterCrash = _folder.Copy();
        File.Delete(afterCrash.File("state-0.db-wal"));
        using var log = DurableLog.Open(new LibcDisk(Data.LogPath), LogOptions.Default);
        using var store = StateStore.Open(afterCrash.Path);
        Assert.Equal(log.Base.Position, store.Position);
    }

    [Fact]
    public void No_log_is_created_while_a_reader_prevents_the_state_from_becoming_durable()
    {
        Assert.False(CandidateFlow.TryCreateLog(Data, Admitted()));
        Assert.False(DurableLog.Exists(new LibcDisk(Data.LogPath)));

        ExecuteOnReader("COMMIT");
        Assert.True(CandidateFlow.TryCreateLog(Data, Admitted()));
    }

    private static RejoinReply Admitted() =>
        new()
        {
            ClusterId = new string('a', 32),
            Epoch = 1,
            Member = "00000000000000ff",
        };

    private void ExecuteOnReader(string sql)
    {
        using var command = _reader.CreateCommand();
        command.CommandText = sql;
        command.ExecuteScalar();
    }
}

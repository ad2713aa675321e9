using Microsoft.Data.Sqlite;
using Pryv.Consensus.Log;
using Pryv.Internal.V1;
using Pryvd.Membership;
using Pryvd.Sessions;
using Pryvd.Store;
using Pryvd.Tests.Store;

namespace Pryvd.Tests.Membership;

/// <summary>Invariant 2, G3: the log of a candidate starts at a state that is durable.</summary>
public sealed class CandidacyTests : IDisposable
{
    private readonly Folder _folder = new();
    private readonly SqliteConnection _looking;

    /// <summary>
    /// Opens a second reader on the state, so that SQLite does not checkpoint its WAL when the daemon closes the database.
    /// </summary>
    public CandidacyTests()
    {
        StateStore.Open(_folder.Path).Dispose();
        _looking = new SqliteConnection($"Data Source={_folder.File("state-0.db")};Pooling=False");
        _looking.Open();
        Look("BEGIN; SELECT log_index FROM applied");
        using var store = StateStore.Open(_folder.Path);
        store.ApplyBatch(RandomLog.Of(3, 50));
    }

    private DataFolder Data => DataFolder.Of(_folder.Path, null);

    public void Dispose()
    {
        _looking.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public void What_a_log_begins_at_outlasts_a_power_cut()
    {
        Look("COMMIT");
        Assert.True(Candidacy.TryMakeLog(Data, Admitted()));

        // The WAL was never flushed, so a power cut loses it.
        using var left = _folder.Copy();
        File.Delete(left.File("state-0.db-wal"));
        using var log = DurableLog.Open(new LibcDisk(Data.LogPath), LogOptions.Default);
        using var store = StateStore.Open(left.Path);
        Assert.Equal(log.Base.Position, store.Position);
    }

    [Fact]
    public void No_log_begins_while_a_reader_keeps_the_state_from_being_made_durable()
    {
        Assert.False(Candidacy.TryMakeLog(Data, Admitted()));
        Assert.False(DurableLog.Exists(new LibcDisk(Data.LogPath)));

        Look("COMMIT");
        Assert.True(Candidacy.TryMakeLog(Data, Admitted()));
    }

    private static RejoinReply Admitted() => new() { ClusterId = new string('a', 32), Epoch = 1, Member = "00000000000000ff" };

    private void Look(string sql)
    {
        using var command = _looking.CreateCommand();
        command.CommandText = sql;
        command.ExecuteScalar();
    }
}

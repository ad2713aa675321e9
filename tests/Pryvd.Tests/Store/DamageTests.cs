using Microsoft.Data.Sqlite;
using Pryv.Consensus;
using Pryvd.Model;
using Pryvd.Store;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Store;

/// <summary>Invariant 3 and M13: a node never answers from a state that may be damaged or that it does not understand.</summary>
public sealed class DamageTests : IDisposable
{
    private readonly Folder folder = new();

    public void Dispose() => folder.Dispose();

    [Theory]
    [InlineData("PRAGMA user_version = 99")]
    [InlineData("UPDATE cluster SET value = replace(value, '\"cluster_version\":1', '\"cluster_version\":99')")]
    public void A_state_of_a_newer_version_is_refused_and_left_as_it_is(string change)
    {
        Fill(100);
        Change(change);
        var message = Assert.Throws<StoreException>(() => StateStore.Open(folder.Path)).Message;
        Assert.Contains("newer version", message);
        Assert.Contains("99", message);
    }

    [Fact]
    public void A_state_with_an_older_schema_is_refused_and_left_as_it_is()
    {
        Fill(3);
        Change("PRAGMA user_version = 1");
        Assert.Contains("pre-release build", Assert.Throws<StoreException>(() => StateStore.Open(folder.Path)).Message);
    }

    [Fact]
    public void A_database_of_something_else_is_refused()
    {
        Fill(3);
        Change("PRAGMA application_id = 7");
        Assert.Contains("is not a state database", Assert.Throws<StoreException>(() => StateStore.Open(folder.Path)).Message);
    }

    [Theory]
    [InlineData("UPDATE events SET value = replace(value, 'test', 'tset') WHERE key = (SELECT min(key) FROM events)")]
    [InlineData("UPDATE vars SET key = 'cluster:other' WHERE key = (SELECT min(key) FROM vars)")]
    public void A_row_that_was_tampered_with_is_found_by_the_digest(string change)
    {
        Fill(100);
        Change(change);
        using var store = StateStore.Open(folder.Path);
        Assert.NotEqual(store.Digest, store.RecomputeDigest());
        Assert.Contains("damaged", Assert.Throws<StoreException>(store.RequireUndamaged).Message);
        Assert.Throws<StoreException>(() => store.Read());
    }

    [Fact]
    public void An_intact_state_passes_the_check_during_concurrent_writes()
    {
        Fill(100);
        using var store = StateStore.Open(folder.Path);
        using var stop = new CancellationTokenSource();
        var writing = new Thread(() =>
        {
            for (var index = 101L; !stop.IsCancellationRequested; index++)
            {
                store.ApplyBatch([Make.Entry(index, Make.Set("cluster", "k", $"{index}"))]);
            }
        });
        writing.Start();
        for (var i = 0; i < 20; i++)
        {
            store.RequireUndamaged();
        }

        stop.Cancel();
        Assert.True(writing.Join(TimeSpan.FromSeconds(30)));
    }

    [Fact]
    public void An_unparsable_row_is_named()
    {
        Fill(100);
        Change("UPDATE nodes SET value = '{}' WHERE key = 'id1'");
        Assert.Contains("id1", Assert.Throws<StoreException>(() => StateStore.Open(folder.Path)).Message);
    }

    [Theory]
    [InlineData("cluster:k0")]
    [InlineData("cluster:k2500")]
    [InlineData("cluster:k4999")]
    [Trait("Length", "Slow")]
    public void Many_variables_are_all_read_and_an_unparsable_one_is_named(string key)
    {
        const int Many = 5_000;
        using (var store = StateStore.Open(folder.Path))
        {
            store.ApplyBatch([
                Make.Entry(1, Make.Bootstrap()),
                .. Enumerable.Range(0, Many).Select(i => Make.Entry(i + 2, Make.Set("cluster", $"k{i}", Value(i)))),
            ]);
        }

        using (var again = StateStore.Open(folder.Path))
        {
            var vars = again.Read().State.Vars;
            Assert.Equal(Many, vars.Count);
            Assert.All(Enumerable.Range(0, Many), i =>
                Assert.Equal(Value(i), vars.Find(new VarName(VarScope.Cluster, $"k{i}"))!.Json)
            );
        }

        Change($"UPDATE vars SET value = substr(value, 1, length(value) - 1) WHERE key = '{key}'");
        Assert.Contains(key, Assert.Throws<StoreException>(() => StateStore.Open(folder.Path)).Message);

        static string Value(int i) => $"\"{new string('x', i % 1_000 == 7 ? 100_000 : i % 50)}\"";
    }

    [Fact]
    public void A_key_that_names_no_variable_is_named()
    {
        using (var store = StateStore.Open(folder.Path))
        {
            store.ApplyBatch([
                Make.Entry(1, Make.Bootstrap()),
                Make.Entry(2, Make.Set("cluster", "k", "1")),
                Make.Entry(3, Make.Set("cluster", "l", "1")),
            ]);
        }

        Change("UPDATE vars SET key = 'nowhere:k' WHERE key = 'cluster:k'");
        Assert.Contains("'nowhere:k'", Assert.Throws<StoreException>(() => StateStore.Open(folder.Path)).Message);
    }

    [Fact]
    public void A_damaged_file_causes_an_error_and_never_wrong_answers()
    {
        Fill(400);
        var file = folder.File("state-0.db");
        var original = File.ReadAllBytes(file);
        var digest = ReadAll();
        var random = new Random(1);
        var (pages, detected) = (original.Length / 4096, 0);
        for (var page = 1; page < pages; page++)
        {
            var bad = original.ToArray();
            random.NextBytes(bad.AsSpan(page * 4096, 4096));
            File.WriteAllBytes(file, bad);
            detected += DetectsDamage(digest) ? 1 : 0;
        }

        // Damage to a free page can go unnoticed, because it cannot affect any answer.
        Assert.InRange(detected, pages * 2 / 3, pages);
    }

    [Fact]
    public void After_a_failure_nothing_is_answered_any_more()
    {
        Fill(400);
        using var store = StateStore.Open(folder.Path);
        Change("DROP TABLE events");
        var next = Make.Entry(401, Make.Set("cluster", "k", "1"));
        Assert.Contains(folder.Path, Assert.Throws<StoreException>(() => store.ApplyBatch([next])).Message);
        Assert.Throws<StoreException>(() => store.ApplyBatch([next]));
        Assert.Throws<StoreException>(() => store.Read());
        Assert.Throws<StoreException>(() => store.Digest);
        Assert.Throws<StoreException>(() => store.Checkpoint());
    }

    [Fact]
    public void A_missing_CURRENT_is_recreated_when_there_is_only_one_database()
    {
        Fill(10);
        File.Delete(folder.File("CURRENT"));
        using (var store = StateStore.Open(folder.Path))
        {
            Assert.Equal(10, store.Applied.Value);
        }

        File.Delete(folder.File("CURRENT"));
        File.Copy(folder.File("state-0.db"), folder.File("state-7.db"));
        Assert.Contains("CURRENT", Assert.Throws<StoreException>(() => StateStore.Open(folder.Path)).Message);
        File.WriteAllText(folder.File("CURRENT"), "state-9.db\n");
        Assert.Contains("state-9.db", Assert.Throws<StoreException>(() => StateStore.Open(folder.Path)).Message);
    }

    /// <summary>Applied entries are safe in the log, which this test assumes is on another disk.</summary>
    [SmallDiskFact]
    public void A_full_disk_delays_writes_of_the_state_and_loses_nothing()
    {
        using var disk = new Folder();
        Assert.Equal(0, SmallDisk.Run("mount", "-t", "tmpfs", "-o", "size=8m", "tmpfs", disk.Path));
        try
        {
            var value = "\"" + new string('v', 20_000) + "\"";
            var filler = Path.Combine(disk.Path, "filler");
            using (var store = StateStore.Open(disk.Path))
            {
                store.ApplyBatch([Make.Entry(1, Make.Bootstrap())]);
                Assert.Equal(new LogIndex(1), store.Checkpoint());
                Assert.NotEqual(0, SmallDisk.Run("dd", "if=/dev/zero", $"of={filler}", "bs=4k"));
                for (var index = 2; index < 300; index++)
                {
                    store.ApplyBatch([Make.Entry(index, Make.Set("cluster", "k" + index, value))]);
                }

                Assert.Contains("full", Assert.Throws<TimeoutException>(() => store.Digest).Message);
                Assert.Equal(new LogIndex(299), store.Applied);
                Assert.True(store.Checkpoint() < store.Applied);

                File.Delete(filler);
                Assert.Equal(0, SmallDisk.Run("mount", "-o", "remount,size=64m", disk.Path));
                Assert.True(SpinWait.SpinUntil(() => store.Checkpoint() == store.Applied, TimeSpan.FromSeconds(30)));
                Assert.Equal(store.RecomputeDigest(), store.Digest);
            }

            using var again = StateStore.Open(disk.Path);
            Assert.Equal(new LogIndex(299), again.Applied);
            Assert.Equal(again.RecomputeDigest(), again.Digest);
        }
        finally
        {
            SmallDisk.Run("umount", "--lazy", disk.Path);
        }
    }

    private bool DetectsDamage(StateDigest before)
    {
        try
        {
            Assert.Equal(before, ReadAll());
            return false;
        }
        catch (StoreException)
        {
            return true;
        }
    }

    private StateDigest ReadAll()
    {
        using var store = StateStore.Open(folder.Path);
        if (store.RecomputeDigest() != store.Digest)
        {
            throw new StoreException("the digest tells");
        }

        // If the damaged page holds no row, the digest matches, and SQLite itself must detect the damage.
        store.SaveSnapshot(folder.File("copy.db"), CancellationToken.None);
        return store.Digest;
    }

    private void Fill(int entries)
    {
        using var store = StateStore.Open(folder.Path);
        store.ApplyBatch(RandomLog.Generate(9, entries));
    }

    private void Change(string sql)
    {
        using var connection = new SqliteConnection($"Data Source={folder.File("state-0.db")};Pooling=False");
        connection.Open();
        using var command = connection.CreateCommand();
        command.CommandText = sql;
        command.ExecuteNonQuery();
    }
}

using Microsoft.Data.Sqlite;
using Pryv.Consensus;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Store;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Store;

/// <summary>M3, invariants 2 and 4: the writes of a batch become visible at one index and are identical on all nodes.</summary>
public sealed class StateStoreTests : IDisposable
{
    private readonly Folder folder = new();

    public void Dispose() => folder.Dispose();

    [Fact]
    public void Applied_entries_survive_reopening()
    {
        using (var store = StateStore.Open(folder.Path))
        {
            store.ApplyBatch([Make.Entry(1, Make.Bootstrap()), Make.Entry(2, Make.Set("node/n1", "port", " 80 "))]);
        }

        using var again = StateStore.Open(folder.Path);
        var view = again.Read();
        Assert.Equal(new LogIndex(2), view.Position.Index);
        Assert.Equal("demo", view.State.Cluster!.Name);
        Assert.Equal("80", view.State.Vars.Find(new VarName(VarScope.ForNode("n1"), "port"))!.Json);
        Assert.Equal(Make.StartMs, view.State.TimeMs);
    }

    [Fact]
    public void A_waiter_for_running_state_is_not_woken_by_variable_changes()
    {
        using var store = StateStore.Open(folder.Path);
        store.ApplyBatch([Make.Entry(1, Make.Bootstrap())]);
        var moved = store.WorkloadChanged;
        store.ApplyBatch([Make.Entry(2, Make.Set("cluster", "port", "80"))]);
        Assert.False(moved.IsCompleted);

        store.ApplyBatch([Make.Entry(3, Make.State("n1", "ready", "unreachable"))]);
        Assert.True(moved.IsCompleted);
        moved = store.WorkloadChanged;
        store.Dispose();
        Assert.True(moved.IsCompleted);
    }

    [Fact]
    public void Noops_and_configurations_only_advance_the_index()
    {
        using var store = StateStore.Open(folder.Path);
        store.ApplyBatch([Make.Entry(1, Make.Bootstrap())]);
        var digest = store.Digest.Hex;
        var result = store.ApplyBatch([
            new Entry(new LogIndex(2), new Term(2), EntryKind.Noop, default),
            new Entry(new LogIndex(3), new Term(2), EntryKind.Configuration, new byte[] { 1, 2, 3 }),
        ]);

        Assert.Equal([null, null], result.Replies);
        Assert.Equal(new StateDigest(new LogIndex(3), digest), store.Digest);
        Assert.Equal(new Term(2), store.Position.Term);
        Assert.Equal([1, 2, 3], store.Configuration.ToArray());
    }

    [Fact]
    public void The_initial_configuration_stays_until_an_entry_changes_it()
    {
        using (var store = StateStore.Open(folder.Path))
        {
            store.SetInitialConfiguration(new byte[] { 1 });
            store.SetInitialConfiguration(new byte[] { 2 });
            store.ApplyBatch([Make.Entry(1, Make.Bootstrap())]);
        }

        using var again = StateStore.Open(folder.Path);
        Assert.Equal([1], again.Configuration.ToArray());
        again.ApplyBatch([new Entry(new LogIndex(2), new Term(1), EntryKind.Configuration, new byte[] { 3 })]);
        again.SetInitialConfiguration(new byte[] { 4 });
        Assert.Equal([3], again.Configuration.ToArray());
    }

    [Fact]
    public void A_crash_while_creating_the_first_database_is_cleaned_up()
    {
        File.WriteAllText(folder.File("state-new.tmp"), "half");
        File.WriteAllText(folder.File("CURRENT.tmp"), "half");
        using var store = StateStore.Open(folder.Path);
        Assert.Equal(LogIndex.Zero, store.Applied);
        Assert.DoesNotContain(Directory.GetFiles(folder.Path), file => file.Contains(".tmp", StringComparison.Ordinal));
    }

    [Fact]
    public void Copies_made_by_operators_stay_and_leftovers_of_a_crash_are_deleted()
    {
        StateStore.Open(folder.Path).Dispose();
        var copies = new[] { "state-0.db.bak", "state-0.db-old" }.Select(folder.File).ToList();
        copies.ForEach(copy => File.Copy(folder.File("state-0.db"), copy));
        File.Copy(folder.File("state-0.db"), folder.File("state-7.db"));
        File.WriteAllText(folder.File("state-7.db-wal"), "");
        using var store = StateStore.Open(folder.Path);
        Assert.Equal(
            (true, false, false),
            (copies.TrueForAll(File.Exists), File.Exists(folder.File("state-7.db")), File.Exists(folder.File("state-7.db-wal")))
        );
    }

    [Fact]
    public void A_gap_is_refused_and_nothing_is_lost()
    {
        using var store = StateStore.Open(folder.Path);
        Assert.Throws<InvalidOperationException>(() => store.ApplyBatch([Make.Entry(2, Make.Bootstrap())]));
        Assert.Equal("ok", store.ApplyBatch([Make.Entry(1, Make.Bootstrap())]).Replies[0]!.Code);
    }

    [Fact]
    public void A_newer_command_stops_the_node_before_it_and_harms_nothing()
    {
        using var store = StateStore.Open(folder.Path);
        var newer = Make.Set("cluster", "b", "2");
        newer.Version = CommandVersions.Known + 1;
        var result = store.ApplyBatch([
            Make.Entry(1, Make.Bootstrap()),
            Make.Entry(2, Make.Set("cluster", "a", "1")),
            Make.Entry(3, newer),
            Make.Entry(4, Make.Set("cluster", "c", "3")),
        ]);

        Assert.Equal(2, result.Replies.Count);
        Assert.Equal(new NewerCommand(new LogIndex(3), CommandVersions.Known + 1), result.Stopped);
        Assert.Contains("newer version", result.Stopped!.Describe(store.Read().State));
        Assert.Equal(new LogIndex(2), store.Applied);
        Assert.Equal(store.Digest, store.RecomputeDigest());
    }

    [Fact]
    public void State_of_a_newer_version_is_refused_before_its_rows_look_damaged_and_the_version_to_install_is_named()
    {
        using (var store = StateStore.Open(folder.Path))
        {
            store.ApplyBatch([Make.Entry(1, Make.Bootstrap())]);
        }

        using (
            var database = new SqliteConnection(
                $"Data Source={Directory.GetFiles(folder.Path, "state-*.db").Single()};Pooling=False"
            )
        )
        {
            database.Open();
            using var newer = database.CreateCommand();
            newer.CommandText = $$"""
                UPDATE cluster SET value = json_set(value, '$.cluster_version', {{CommandVersions.Known + 1}});
                UPDATE nodes SET value = json_set(value, '$.command_version', {{CommandVersions.Known
                    + 1}}, '$.version', '9.9.9');
                INSERT INTO components VALUES ('core', '{"what":"a later release writes"}')
                """;
            newer.ExecuteNonQuery();
        }

        var error = Assert.Throws<StoreException>(() => StateStore.Open(folder.Path)).Message;
        Assert.Contains("install pryvd 9.9.9", error, StringComparison.Ordinal);
    }

    [Fact]
    public void Malformed_commands_get_the_same_reply_on_all_nodes()
    {
        using var other = new Folder();
        using var one = StateStore.Open(folder.Path);
        using var two = StateStore.Open(other.Path);
        var random = new Random(7);
        var log = new List<Entry> { Make.Entry(1, Make.Bootstrap()) };
        for (var index = 2; index < 300; index++)
        {
            var data = new byte[random.Next(0, 60)];
            random.NextBytes(data);
            // A first byte of 0xff is never the tag of a low-numbered field, so the random data cannot contain a version that
            // stops the node.
            log.Add(Make.Raw(index, [0xff, .. data]));
        }

        log.Add(Make.Raw(300, []));
        log.Add(Make.Raw(301, new byte[Limits.CommandBytes + 1]));
        var replies = one.ApplyBatch(log).Replies;
        Assert.All(replies.Skip(1), reply => Assert.Equal(ReplyCodes.Invalid, reply!.Code));
        log.ForEach(entry => two.ApplyBatch([entry]));
        Assert.Equal(one.Digest, two.Digest);
    }

    [Fact]
    public async Task A_waiter_wakes_when_its_index_is_applied()
    {
        using var store = StateStore.Open(folder.Path);
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(20));
        var waiting = Enumerable.Range(0, 50).Select(_ => store.WaitAppliedAsync(new LogIndex(2), deadline.Token)).ToList();
        store.ApplyBatch([Make.Entry(1, Make.Bootstrap())]);
        Assert.DoesNotContain(waiting, task => task.IsCompleted);
        store.ApplyBatch([Make.Entry(2, Make.Set("cluster", "a", "1"))]);
        Assert.All(await Task.WhenAll(waiting), index => Assert.Equal(new LogIndex(2), index));
    }

    [Fact]
    public async Task A_waiter_fails_when_the_store_is_closed()
    {
        var store = StateStore.Open(folder.Path);
        var waiting = store.WaitAppliedAsync(new LogIndex(1), CancellationToken.None);
        store.Dispose();
        await Assert.ThrowsAsync<StoreException>(() => waiting.WaitAsync(TimeSpan.FromSeconds(20)));
        Assert.Throws<StoreException>(() => store.Read());
    }

    [Fact]
    public void A_checkpoint_says_how_far_the_file_itself_is_durable()
    {
        using var store = StateStore.Open(folder.Path);
        store.ApplyBatch([Make.Entry(1, Make.Bootstrap()), Make.Entry(2, Make.Set("cluster", "a", "1"))]);
        Assert.Equal(new LogIndex(2), store.Checkpoint());

        using var withoutJournal = new Folder();
        foreach (var file in new[] { "CURRENT", "state-0.db" })
        {
            File.Copy(folder.File(file), withoutJournal.File(file));
        }

        using var again = StateStore.Open(withoutJournal.Path);
        Assert.Equal(store.Digest, again.RecomputeDigest());
    }
}

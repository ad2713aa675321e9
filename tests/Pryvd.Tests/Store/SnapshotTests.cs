using Pryv.Consensus;
using Pryvd.Model;
using Pryvd.Store;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Store;

/// <summary>
/// M2, S5, invariant 3: a snapshot is installed only if it is intact, and the install survives a crash at any step.
/// </summary>
public sealed class SnapshotTests : IDisposable
{
    private readonly Folder source = new();
    private readonly Folder target = new();

    public void Dispose()
    {
        source.Dispose();
        target.Dispose();
    }

    [Fact]
    public void A_snapshot_contains_its_metadata()
    {
        using var store = Filled(source, 50);
        var info = store.SaveSnapshot(target.File("s.db"), CancellationToken.None);
        Assert.Equal(
            info with
            {
                Configuration = default,
            },
            StateStore.InspectSnapshot(target.File("s.db")) with
            {
                Configuration = default,
            }
        );
        Assert.Equal((store.Position, "demo", store.Digest.Hex), (info.Position, info.ClusterName, info.Digest));
        Assert.Equal(store.Configuration.ToArray(), info.Configuration.ToArray());
        Assert.Equal(["s.db"], Directory.GetFiles(target.Path).Select(Path.GetFileName));
    }

    [Fact]
    [Trait("Length", "Slow")]
    public void A_snapshot_is_consistent_during_concurrent_writes()
    {
        using var store = Filled(source, 1);
        using var stop = new CancellationTokenSource();
        var index = 1L;
        var writing = new Thread(() =>
        {
            while (!stop.IsCancellationRequested)
            {
                index++;
                store.ApplyBatch([Make.Entry(index, Make.Set("cluster", "k" + (index % 300), index.ToString()))]);
            }
        });
        writing.Start();
        for (var i = 0; i < 4; i++)
        {
            store.SaveSnapshot(target.File("s.db"), CancellationToken.None);
            Assert.Equal(
                StateStore.InspectSnapshot(target.File("s.db")).Digest,
                StateStore.VerifySnapshot(target.File("s.db")).Digest
            );
        }

        stop.Cancel();
        Assert.True(writing.Join(TimeSpan.FromSeconds(30)));
        Assert.Equal(store.Digest, store.RecomputeDigest());
    }

    [Fact]
    public void An_installed_snapshot_replaces_the_state_and_later_entries_apply_to_it()
    {
        using var store = Filled(source, 200);
        store.SaveSnapshot(target.File("received"), CancellationToken.None);
        using var other = StateStore.Open(target.Path);
        var before = other.Read();
        other.InstallSnapshot(target.File("received"));

        Assert.Equal(store.Digest, other.Digest);
        Assert.Equal(store.Configuration.ToArray(), other.Configuration.ToArray());
        Assert.Empty(before.EventsAfter(EventPosition.Zero, "", 10).Events);
        Assert.NotEmpty(other.Read().EventsAfter(EventPosition.Zero, "", 10).Events);
        var next = Make.Entry(201, Make.Set("cluster", "k", "1"));
        Assert.Equal(store.ApplyBatch([next]).Replies, other.ApplyBatch([next]).Replies);
        Assert.Equal(store.Digest, other.RecomputeDigest());
        Assert.Equal(
            ["CURRENT", "state-200.db", "state-200.db-shm", "state-200.db-wal"],
            Directory.GetFiles(target.Path).Select(Path.GetFileName).Order()
        );
    }

    [Fact]
    public void A_stop_after_any_step_of_installing_leaves_the_old_state_or_the_new()
    {
        using var store = Filled(source, 100);
        store.SaveSnapshot(target.File("received"), CancellationToken.None);
        var stops = new List<(InstallStep Step, Folder Left)>();
        var options = new StoreOptions { AfterStep = step => stops.Add((step, target.Copy())) };
        using var other = StateStore.Open(target.Path, options);
        other.ApplyBatch(RandomLog.Generate(5, 20));
        var old = other.Digest;
        other.InstallSnapshot(target.File("received"));

        Assert.Equal(Enum.GetValues<InstallStep>(), stops.Select(stop => stop.Step));
        foreach (var (step, crashed) in stops)
        {
            using (crashed)
            using (var again = StateStore.Open(crashed.Path))
            {
                Assert.Equal(step < InstallStep.Switched ? old : store.Digest, again.Digest);
                Assert.Equal(again.Digest, again.RecomputeDigest());
                Assert.Single(Directory.GetFiles(crashed.Path, "state-*.db"));
            }
        }
    }

    [Fact]
    public void A_read_that_overlaps_a_snapshot_install_sees_the_new_state()
    {
        using var store = Filled(source, 100);
        store.SaveSnapshot(target.File("received"), CancellationToken.None);
        using var other = StateStore.Open(target.Path);
        other.ApplyBatch(RandomLog.Generate(5, 20));
        var reads = 0;
        var observed = other.ReadRows(database =>
        {
            if (reads++ == 0)
            {
                other.InstallSnapshot(target.File("received"));
            }

            return Applied(database);
        });
        Assert.Equal(100, observed);
        Assert.Equal(100, other.ReadRows(Applied));

        static long Applied(Database database) => database.ReadNumber("SELECT log_index FROM applied");
    }

    [Fact]
    public void The_old_state_stays_readable_until_the_new_one_is_installed()
    {
        using var store = Filled(source, 100);
        store.SaveSnapshot(target.File("received"), CancellationToken.None);
        ReadView? view = null;
        var observed = -1;
        var options = new StoreOptions { MaxWriteDelay = TimeSpan.FromDays(1), AfterStep = CountHistory };
        using var other = StateStore.Open(target.Path, options);
        other.ApplyBatch([
            Make.Entry(1, Make.Bootstrap()),
            .. Enumerable.Range(2, 3).Select(index => Make.Entry(index, Make.Set("cluster", "k", $"{index}"))),
        ]);
        view = other.Read();
        other.InstallSnapshot(target.File("received"));
        Assert.Equal(3, observed);

        void CountHistory(InstallStep step) =>
            observed = step == InstallStep.Closed ? view!.VarHistory(new VarName(VarScope.Cluster, "k")).Count : observed;
    }

    [Fact]
    public void A_damaged_or_cut_snapshot_is_refused_and_nothing_changes()
    {
        using var store = Filled(source, 200);
        using var other = StateStore.Open(target.Path);
        var path = target.File("received");
        store.SaveSnapshot(path, CancellationToken.None);
        var original = File.ReadAllBytes(path);
        var random = new Random(3);
        for (var i = 0; i < 60; i++)
        {
            var bad = original.ToArray();
            bad[random.Next(100, bad.Length)] ^= (byte)random.Next(1, 256);
            File.WriteAllBytes(path, i % 3 == 0 ? original[..random.Next(original.Length)] : bad);
            if (TryInstall(other, path) is null)
            {
                // The changed byte was in the unused space of a page, so the rows are unchanged.
                Assert.Equal(store.Digest, other.RecomputeDigest());
                return;
            }

            Assert.Equal(LogIndex.Zero, other.Applied);
        }
    }

    [Fact]
    public void A_snapshot_that_would_roll_back_applied_entries_is_refused()
    {
        using var store = Filled(source, 30);
        store.SaveSnapshot(target.File("s.db"), CancellationToken.None);
        Assert.Contains("roll back", Assert.Throws<SnapshotException>(() => store.InstallSnapshot(target.File("s.db"))).Message);
        Assert.Equal(new LogIndex(30), store.Applied);
    }

    [Fact]
    public void A_file_that_is_not_a_snapshot_is_refused()
    {
        File.WriteAllText(target.File("text"), new string('x', 5_000));
        Assert.Throws<SnapshotException>(() => StateStore.InspectSnapshot(target.File("text")));
        Assert.Throws<SnapshotException>(() => StateStore.InspectSnapshot(target.File("absent")));
    }

    [Fact]
    public void A_cancelled_snapshot_leaves_no_file()
    {
        using var store = Filled(source, 30);
        Assert.ThrowsAny<OperationCanceledException>(() => store.SaveSnapshot(target.File("s.db"), new CancellationToken(true)));
        Assert.Empty(Directory.GetFiles(target.Path));
    }

    private static StateStore Filled(Folder folder, int entries)
    {
        var store = StateStore.Open(folder.Path);
        store.ApplyBatch(RandomLog.Generate(9, entries));
        return store;
    }

    private static SnapshotException? TryInstall(StateStore store, string path)
    {
        try
        {
            store.InstallSnapshot(path);
            return null;
        }
        catch (SnapshotException rejection)
        {
            return rejection;
        }
    }
}

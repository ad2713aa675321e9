using Pryvd.Model.Components;
using Pryvd.Planning;
using Simulation.Components;

namespace Simulation.Data;

/// <summary>Invariant 35: mirrored standbys spread out to a machine that has returned, while their instances write.</summary>
[Trait("Length", "Slow")]
public sealed class SpreadingTests
{
    private const int MaxDurationMs = 180_000;
    private const int Faults = 6;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(0, 2 * Faults)];

    [Fact]
    public void Standbys_stay_in_sync_while_they_spread_and_then_nothing_moves()
    {
        using var run = Begin(seed: 1, sizeMb: 100, out _);
        Await(run, () => IsInSync(run) && IsEven(run), mustStayInSync: true);
        run.Pass(10_000);

        var settled = run.State.Running.Assignments.All.ToList();
        run.Cluster.SkipTime(TimeSpan.FromDays(8));
        run.Pass(30_000);
        Assert.Equal(settled, run.State.Running.Assignments.All);
    }

    [Fact]
    public void A_standby_that_cannot_be_filled_in_time_stays_in_sync_where_it_is()
    {
        using var run = Begin(seed: 1, sizeMb: 600, out var moving);
        var longestWaitMs = 0L;
        Await(run, HasEnded, mustStayInSync: true);
        run.Pass(5_000);

        var after = run.State.Running.Assignments.Find(moving.Instance)!;
        Assert.Equal((moving.Standby, true, 1), (after.Standby, after.History.Sync.InSync, after.History.Spread.Count));
        Assert.InRange(longestWaitMs, 2_000, 4_000);

        bool HasEnded()
        {
            longestWaitMs = Math.Max(longestWaitMs, run.Cluster.Scheduler.Now - run.Checker[moving.Instance].LastAcknowledgedMs);
            return run.State.Running.Assignments.Find(moving.Instance)!.History.Sync.Next is null;
        }
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_fault_during_a_handover_loses_no_write(int seed)
    {
        using var run = Begin((ulong)seed, sizeMb: 100, out var moving);
        var home = run.MachineOf(moving.Node);
        run.Pass(400 + (900 * (seed / Faults)) + run.Cluster.Next(900));
        Action[] faults =
        [
            () => run.Faults.CutPower(home, MaxDurationMs),
            () => run.Faults.CutPower(run.MachineOf(moving.Standby!.Value), 30_000),
            () => run.Faults.CutPower(run.MachineOf(moving.History.Sync.Next!.Value), 30_000),
            () => run.Faults.KillDaemon(home, 500),
            () => run.Faults.KillDaemon(run.MachineOf(run.Cluster.Leader!.Id), 3_000),
            () => run.Faults.Isolate(home, MaxDurationMs),
        ];
        faults[seed % Faults]();
        if (seed % Faults is 0 or 5)
        {
            Await(run, () => run.State.Running.Assignments.Find(moving.Instance)!.Node != home.Id);
            Assert.Contains("lossless failover", run.Counts.Keys);
        }

        run.Pass(10_000);
        new Healing(run).Require();
    }

    /// <summary>Returns when the first handover has begun.</summary>
    private static DataRun Begin(ulong seed, int sizeMb, out Assignment moving)
    {
        var run = new DataRun(
            seed,
            new DataOptions(HomePolicy.Standby, false, false, Count: 8) { IsContinuous = true, SizeMb = sizeMb }
        );
        Await(run, () => run.State.Running.Assignments.Count == 8 && IsInSync(run));
        var lost = run.Machines[0];
        run.Faults.CutPower(lost, 60_000);
        run.Pass(60_000);
        Await(run, () => IsInSync(run) && run.State.Nodes.Find(lost.Id) is { IsUnresponsive: false });
        run.Pass(10_000);
        Assert.False(IsEven(run), run.Trace(60));

        run.Counts.Clear();
        run.Cluster.SkipTime(TimeSpan.FromMinutes(10));
        Await(run, () => run.State.Running.Assignments.All.Any(item => item.History.Sync.Next is not null));
        moving = run.State.Running.Assignments.All.Single(item => item.History.Sync.Next is not null);
        return run;
    }

    private static bool IsInSync(DataRun run) => run.State.Running.Assignments.All.All(item => item.History.Sync.InSync);

    private static bool IsEven(DataRun run)
    {
        var copies = MachineLoads.Score(run.State).Values.Select(load => load.Copies).ToList();
        return copies.Max() - copies.Min() <= 1;
    }

    private static void Await(DataRun run, Func<bool> condition, bool mustStayInSync = false)
    {
        var hasEnded = run.PassUntil(() => (mustStayInSync && !IsInSync(run)) || condition(), MaxDurationMs);
        Assert.True(hasEnded && (!mustStayInSync || IsInSync(run)), run.Trace(60));
    }
}

using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Xunit.Abstractions;

namespace Simulation.Data;

/// <summary>Invariants 16, 23 and 25 for mirrored standbys. The variables of <see cref="MixedOperationTests"/> choose the seeds.</summary>
[Trait("Length", "Slow")]
public sealed class ContinuousStandbyTests(ITestOutputHelper output)
{
    private const int MixedSeeds = 20;
    private const int LeaseSeeds = 12;
    private const int LeaseRounds = 4;
    private const int RebootSeeds = 12;
    private const int RebootRounds = 2;
    private const int MaxDurationMs = 120_000;

    private static readonly InstanceId Instance = new(DataOptions.Name, 0);

    [Fact]
    public void Mirrors_keep_their_promise_through_mixed_operations_and_are_in_sync_again() =>
        MixedOperationTests.RunSeeds(
            output,
            MixedSeeds,
            DataOptions.Continuous,
            MixedOperationTests.Live,
            ["lossless failover", "batches fail", "disk filled", "restore done"]
        );

    [Fact]
    public void No_sequence_of_clean_reboots_loses_a_write() =>
        MixedOperationTests.RunSeeds(output, RebootSeeds, DataOptions.Continuous, Reboot, ["lossless failover"]);

    [Fact]
    public void A_failover_ends_when_the_standbys_machine_is_lost_during_its_promotion()
    {
        using var run = Begin(out var home, out var standby);
        run.Faults.CutPower(home, 30_000);
        Await(run, () => run.OpenJobOn(Instance) is { Work.Action: JobWork.Take });
        run.Faults.Destroy(standby);

        new Healing(run).Require();
        Assert.Equal(home.Id, Find(run).Node);
    }

    [Fact]
    public void A_standby_that_is_behind_reports_its_loss()
    {
        using var run = Begin(out var home, out var standby);
        run.Cluster.Cut(home.Node, standby.Node);
        Await(run, () => !Find(run).History.Sync.InSync);
        run.Pass(2_000);
        run.Faults.Destroy(home);

        AwaitDecision(run, home);
        Assert.Equal(standby.Id, Find(run).Node);
        Assert.DoesNotContain("lossless failover", run.Counts.Keys);
    }

    [Fact]
    public void A_standby_from_before_a_restore_is_not_promoted_as_lossless()
    {
        using var run = Begin(out var home, out var standby);
        run.Operator.Backup(Instance);
        run.Pass(8_000);
        run.Operator.Restore(run.Backups[0]);
        Await(run, () => Find(run).History.Lineage != 0);

        // A new sender would leave sync, but only a leader can record that.
        run.Faults.Isolate(home, forMs: MaxDurationMs);
        Await(run, () => home.ProgramOf(Instance) is not null || run.IsKnownDead(home));
        run.Faults.Destroy(home);
        Await(run, () => run.IsKnownDead(home));
        run.Operator.Failover(Instance);

        Await(run, () => Find(run).Node == standby.Id);
        SimulationException.Require(
            !run.Counts.ContainsKey("lossless failover"),
            $"{DataChecker.Heading(23)}: the data from before the restore counts as lossless."
        );
    }

    [Fact]
    public void A_standby_that_returns_with_an_older_disk_is_no_longer_in_sync()
    {
        using var run = Begin(out var home, out var standby);
        run.Faults.TakeImage(standby);
        run.Pass(5_000);
        run.Faults.Destroy(home);
        run.Faults.Rewind(standby, awayMs: 1_000);

        AwaitDecision(run, home);
        Assert.Contains("record corrected", run.Counts.Keys);
        Assert.DoesNotContain("lossless failover", run.Counts.Keys);
    }

    [Fact]
    public void A_standby_that_cannot_apply_its_changes_is_replaced()
    {
        using var run = Begin(out _, out var standby);
        run.Faults.FailBatches(standby, 2 * MaxDurationMs);

        Await(run, () => Find(run) is { History.Sync.InSync: true } assignment && assignment.Standby != standby.Id);
    }

    [Fact]
    public void A_drain_ends_while_its_node_keeps_the_standby()
    {
        using var run = Begin(out _, out var standby);
        run.Operator.Drain(standby);

        Await(run, () => run.State.Jobs.Values.Any(job => job is { Kind: "drain", IsOpen: false }));
        Assert.Equal((standby.Id, true), (Find(run).Standby, Find(run).History.Sync.InSync));
    }

    [Fact]
    public void A_standby_is_replaced_only_when_another_node_has_the_space()
    {
        using var run = Begin(out var home, out var standby);
        var others = run.Machines.Except([home, standby]).ToList();
        others.ForEach(machine => machine.FreeMb = run.Options.SizeMb / 2);
        run.Faults.Destroy(standby);

        Await(run, () => run.Component!.Blocked is { Operation: BlockedOperation.Standby });
        Assert.Equal(standby.Id, Find(run).Standby);

        others[^1].FreeMb = int.MaxValue;
        Await(run, () => Find(run).Standby == others[^1].Id && run.Component!.Blocked is null);
    }

    [Fact]
    public void An_instance_outlasts_the_majority_while_its_standby_is_behind_and_fails_over_once_that_is_in_sync()
    {
        using var run = Begin(out var home, out var standby);
        LiftLease(run, home, standby);
        run.Faults.Isolate(home, forMs: 60_000);
        run.Pass(20_000);
        run.Operator.Failover(Instance);
        run.Pass(35_000);
        Assert.True(run.Cluster.Scheduler.Now - run.Checker[Instance].LastAcknowledgedMs < 2_000, run.Trace(60));

        Await(run, () => Find(run).History.Sync.InSync);
        Assert.Equal((home.Id, 1), (Find(run).Node, run.Cluster.Starts));

        run.Faults.Isolate(home, forMs: MaxDurationMs);
        Assert.True(run.PassUntil(() => Find(run).Node != home.Id, 10_000), run.Trace(60));
        run.CheckCommitted();
        Assert.Contains("lossless failover", run.Counts.Keys);
    }

    [Fact]
    public void A_lifted_lease_does_not_hold_up_a_deletion_after_a_power_cut()
    {
        using var run = Begin(out var home, out var standby);
        LiftLease(run, home, standby);
        run.Faults.CutPower(home, 20_000);
        run.Cluster.Put(run.Options.CreateSpec() with { Count = 0 });

        Await(run, () => run.State.Running.Assignments.Find(Instance) is null);
    }

    [Fact]
    public void Leases_that_are_lifted_and_return_under_faults_never_let_an_instance_run_twice() =>
        MixedOperationTests.RunSeeds(
            output,
            LeaseSeeds,
            DataOptions.Continuous,
            LoseAndRegainStandbys,
            ["lease lifted", "lease returned", "lossless failover"]
        );

    [Fact]
    public void A_failover_that_cannot_start_the_instance_ends_on_the_former_machine_with_the_present_data()
    {
        using var run = Begin(out var home, out var standby);
        run.Faults.Break(standby, 3 * MaxDurationMs);
        run.Faults.CutPower(home, 60_000);
        Await(run, () => Find(run).Node == standby.Id);

        Await(run, () => Find(run).Node == home.Id && run.State.Running.IsServing(Find(run)));
    }

    [Fact]
    public void A_copy_takes_writes_after_a_reboot_without_a_majority()
    {
        using var run = new DataRun(seed: 1, new DataOptions(HomePolicy.Move, false, false, Count: 1) { IsContinuous = true });
        Await(run, () => run.State.Running.Assignments.Find(Instance) is { History.Sync.IsMirrored: true });
        run.Pass(5_000);
        var home = run.MachineOf(Find(run).Node);
        run.Machines.ToList().ForEach(machine => run.Faults.CutPower(machine, machine == home ? 2_000 : 2 * MaxDurationMs));
        var cutMs = run.Cluster.Scheduler.Now;

        Await(run, () => run.Checker[Instance].LastAcknowledgedMs > cutMs);
    }

    private static void LiftLease(DataRun run, DataMachine home, DataMachine standby)
    {
        run.Cluster.Cut(home.Node, standby.Node);
        Await(run, () => Find(run).HasLiftedLease);
        run.Pass(3_000);
    }

    /// <summary>Each fault comes at a random moment of a lease's lifting or return.</summary>
    private static void LoseAndRegainStandbys(DataRun run)
    {
        new Healing(run).Require();
        for (var round = 0; round < LeaseRounds; round++)
        {
            var home = run.MachineOf(Find(run).Node);
            if (Find(run).Standby is { } standby)
            {
                run.Cluster.Cut(home.Node, run.MachineOf(standby).Node);
            }

            run.Pass(5_000 + run.Cluster.Delay(6_000));
            if (run.Cluster.Next(3) > 0)
            {
                run.Cluster.HealLinks();
                run.Pass(run.Cluster.Delay(8_000));
            }

            Action[] faults =
            [
                () => run.Faults.Isolate(home, 15_000),
                () => run.Faults.Isolate(home, 15_000),
                () => run.Faults.KillDaemon(home, run.Cluster.Delay(10_000)),
                () => run.Faults.CutPower(home, run.Cluster.Delay(10_000)),
            ];
            faults[run.Cluster.Next(faults.Length)]();
            if (run.HasLeader && run.Cluster.Next(2) == 0)
            {
                run.Cluster.HandOver(run.Cluster.Leader!);
            }

            run.Pass(8_000);
            run.Operator.Failover(Instance);
            run.Pass(8_000);
            run.Cluster.HealLinks();
            run.Pass(run.Cluster.Delay(10_000));
        }

        new Healing(run).Require();
    }

    private static DataRun Begin(out DataMachine home, out DataMachine standby)
    {
        var run = new DataRun(seed: 1, new DataOptions(HomePolicy.Standby, false, false, Count: 1) { IsContinuous = true });
        Await(run, () => run.State.Running.Assignments.Find(Instance) is { History.Sync.InSync: true });
        run.Pass(2_000);
        (home, standby) = (run.MachineOf(Find(run).Node), run.MachineOf(Find(run).Standby!.Value));
        return run;
    }

    /// <summary>Requires that the instance waits for its machine, until the operator fails over.</summary>
    private static void AwaitDecision(DataRun run, DataMachine home)
    {
        Assert.False(run.PassUntil(() => Find(run).Node != home.Id, MaxDurationMs), run.Trace(60));
        run.Operator.Failover(Instance);
        Await(run, () => Find(run).Node != home.Id);
    }

    private static Assignment Find(DataRun run) => run.State.Running.Assignments.Find(Instance)!;

    private static void Await(DataRun run, Func<bool> condition)
    {
        Assert.True(run.PassUntil(condition, MaxDurationMs), run.Trace(60));
        run.CheckCommitted();
    }

    /// <summary>All machines reboot in random order, up to 30 s apart, and some boot slowly.</summary>
    private static void Reboot(DataRun run)
    {
        run.Checker.HasOnlyCleanShutdowns = true;
        run.Cluster.ReportsLostQuorum = true;
        for (var round = 0; round < RebootRounds; round++)
        {
            new Healing(run).Require();
            var (maxGapMs, backAtMs) = (run.Cluster.Next(3) == 0 ? 30_000 : 4_000, 0L);
            foreach (var machine in run.Machines.OrderBy(_ => run.Cluster.Next(1_000)).ToList())
            {
                var awayMs = run.Cluster.Next(3) == 0 ? 70_000 : 10_000 + run.Cluster.Delay(15_000);
                run.Faults.Reboot(machine, awayMs);
                backAtMs = Math.Max(backAtMs, run.Cluster.Scheduler.Now + awayMs);
                run.Pass(run.Cluster.Delay(maxGapMs));
            }

            run.PassUntil(
                () => run.Cluster.Scheduler.Now > backAtMs && run.Machines.All(run.Faults.IsAvailable),
                2 * MaxDurationMs
            );
        }

        new Healing(run).Require();
    }
}

using Pryv.Consensus;
using Pryvd.Model;
using Pryvd.Model.Components;
using Xunit.Abstractions;

namespace Simulation.Components;

/// <summary>
/// Real leader loops and agents with fault injection (H2, H4, invariant 7): a leased instance never runs twice, movable instances
/// fail over in time, and everything recovers when the faults end. SIM_COMPONENT_SEEDS sets the number of seeds;
/// SIM_COMPONENT_SEED runs a single seed and shows its log.
/// </summary>
public sealed class ComponentTests(ITestOutputHelper output)
{
    private const int DeadMs = 5_000;

    [Fact]
    [Trait("Length", "Slow")]
    public void Components_are_never_run_twice_and_recover()
    {
        var only = Environment.GetEnvironmentVariable("SIM_COMPONENT_SEED");
        var seeds = only is not null ? 1 : (int)ComponentSeeds.Count(100);
        var first = only is not null ? ulong.Parse(only, System.Globalization.CultureInfo.InvariantCulture) : 1;
        var isOneEnough = Environment.GetEnvironmentVariable("SIM_ONE_FAILURE") == "1";
        var (starts, failed) = (0, 0);
        SimulationException? firstFailure = null;
        for (var seed = first; seed < first + (ulong)seeds && !(failed > 0 && isOneEnough); seed++)
        {
            var run = new ComponentRun(seed, 3 + (int)(seed % 3), drift: 0.09);
            try
            {
                RunScenario(run);
            }
            catch (Exception failure)
            {
                failed++;
                firstFailure ??= new SimulationException(
                    $"{failure.Message}\nAgain, with its course: SIM_COMPONENT_SEED={seed}\n{string.Join('\n', run.LogLines.TakeLast(only is null ? 40 : 10_000))}",
                    failure
                );
            }

            starts += run.Starts;
        }

        output.WriteLine($"{seeds} seeds, {starts} starts");
        if (firstFailure is not null)
        {
            throw new SimulationException($"{failed} of {seeds} seeds failed, the first: {firstFailure.Message}", firstFailure);
        }

        Assert.True(starts > seeds * 6, "little happened");
    }

    [Theory]
    [InlineData(false, 1_000)]
    [InlineData(true, 3_000)]
    public void Movable_instances_of_a_dead_node_run_elsewhere_in_time(bool killLeader, int limitMs)
    {
        var slowest = 0L;
        for (var seed = 1UL; seed <= 10; seed++)
        {
            var run = new ComponentRun(seed, 4, drift: 0.005, isCalm: true);
            run.Put(Spec("core", 8));
            run.Advance(8_000);
            var victim = run.Nodes.First(node => node == run.Leader == killLeader && node.Guard.Alive.Any());
            var lost = victim.Guard.Alive.Select(item => item.Instance).ToList();
            victim.CutPower();
            var began = run.Scheduler.Now;
            while (!lost.TrueForAll(item => run.Running(item).Any()))
            {
                run.Advance(10);
                Assert.True(
                    run.Scheduler.Now - began < 30_000,
                    $"seed {seed}: not elsewhere after 30 s\n{string.Join('\n', run.LogLines.TakeLast(30))}"
                );
            }

            slowest = Math.Max(slowest, run.Scheduler.Now - began);
        }

        output.WriteLine(
            $"all elsewhere within {slowest} ms of simulated time, {(killLeader ? "the leader" : "a follower")} died, dead timeout {DeadMs} ms"
        );
        Assert.InRange(slowest, 0, DeadMs + limitMs);
    }

    /// <summary>
    /// Invariant 9: a planned restart within its grace period stops and moves nothing, and does not slow down a later failover.
    /// </summary>
    [Fact]
    public void After_a_planned_restart_a_dead_node_is_replaced_as_fast_as_ever()
    {
        var slowest = 0L;
        for (var seed = 1UL; seed <= 20; seed++)
        {
            var run = new ComponentRun(seed, 4, drift: 0.005, isCalm: true);
            run.Put(Spec("core", 8));
            run.Advance(8_000);
            var victim = run.Nodes.First(node => node != run.Leader && node.Guard.Alive.Any());
            var lost = victim.Guard.Alive.ToList();
            victim.RestartAsPlanned(15_000);
            run.Advance(24_000);
            Assert.Equal(
                lost.Select(item => (item.Instance, item.Run)).Order(),
                victim.Guard.Alive.Select(item => (item.Instance, item.Run)).Order()
            );
            Assert.Empty(run.State.Newest.Running.Graces);

            victim.CutPower();
            var began = run.Scheduler.Now;
            while (!lost.TrueForAll(item => run.Running(item.Instance).Any()))
            {
                run.Advance(10);
                Assert.True(
                    run.Scheduler.Now - began < 90_000,
                    $"seed {seed}: not elsewhere after 90 s\n{string.Join('\n', run.LogLines.TakeLast(30))}"
                );
            }

            slowest = Math.Max(slowest, run.Scheduler.Now - began);
            Assert.True(
                run.Scheduler.Now - began <= DeadMs + 2_000,
                $"seed {seed}: elsewhere after {run.Scheduler.Now - began} ms\n{string.Join('\n', run.LogLines.TakeLast(30))}"
            );
        }

        output.WriteLine($"all elsewhere within {slowest} ms of simulated time, {DeadMs} ms is the dead timeout");
    }

    /// <summary>
    /// Invariant 9: the cluster does not wait for the dead timeout when a machine shuts down. A leader that shuts down reassigns
    /// its instances before an election.
    /// </summary>
    [Theory]
    [InlineData(false, 1_500)]
    [InlineData(true, 3_000)]
    public void Movable_instances_run_elsewhere_as_soon_as_a_rebooting_machine_has_stopped_them(bool leader, int limitMs)
    {
        for (var seed = 1UL; seed <= 20; seed++)
        {
            var run = new ComponentRun(seed, 4, drift: 0.005, isCalm: true);
            run.Put(Spec("core", 8));
            run.Advance(8_000);
            var victim = run.Nodes.First(node => node == run.Leader == leader && node.Guard.Alive.Any());
            var lost = victim.Guard.Alive.Select(item => item.Instance).ToList();
            victim.Reboot(60_000);
            while (victim.Guard.Alive.Any())
            {
                run.Advance(10);
            }

            var stopped = run.Scheduler.Now;
            while (!lost.TrueForAll(item => run.Running(item).Any()))
            {
                run.Advance(10);
                Assert.True(
                    run.Scheduler.Now - stopped < limitMs,
                    $"seed {seed}: not elsewhere {run.Scheduler.Now - stopped} ms after the last was stopped\n{string.Join('\n', run.LogLines.TakeLast(30))}"
                );
            }
        }
    }

    /// <summary>
    /// M2, invariant 7: a wiped node returns with its name and assignments, while processes started before the wipe may still
    /// hold a lease.
    /// </summary>
    [Fact]
    [Trait("Length", "Slow")]
    public void A_wiped_node_starts_nothing_that_its_old_guard_still_runs()
    {
        var tried = 0;
        for (var seed = 1UL; seed <= 20; seed++)
        {
            var run = new ComponentRun(seed, 4, drift: 0.09, isCalm: true);
            run.Put(Spec("core", 8));
            run.Advance(8_000);
            if (run.Nodes.FirstOrDefault(node => node != run.Leader && node.Guard.Alive.Any()) is not { } victim)
            {
                continue;
            }

            tried++;
            var lost = victim.Guard.Alive.Select(item => item.Instance).ToList();
            if (seed % 2 == 0)
            {
                victim.RestartAsPlanned(100_000);
                run.Advance(3_500);
            }

            victim.LoseData();
            run.Advance(run.Next(2_000));
            victim.Start();
            for (var part = 1; part <= 4; part++)
            {
                victim.Apply(new LogIndex(run.State.Last.Value * part / 4));
                run.Advance(run.Next(300));
            }

            run.Advance(seed % 2 == 0 ? 100_000 : 15_000);
            foreach (var instance in lost)
            {
                SimulationException.Require(
                    run.Running(instance).Single().Guard.Alive.Any(item => item.Instance == instance),
                    $"seed {seed}: {instance} does not run under a daemon"
                );
            }
        }

        Assert.InRange(tried, 10, 20);
    }

    /// <summary>
    /// R3, invariant 11: this also holds under a new leader, which must first learn from reports where the data is.
    /// </summary>
    [Fact]
    [Trait("Length", "Slow")]
    public void An_instance_that_is_placed_again_returns_to_its_data()
    {
        for (var seed = 1UL; seed <= 20; seed++)
        {
            var run = new ComponentRun(seed, 4, drift: 0.005, isCalm: true);
            var db = Spec("db", 4) with { Home = HomePolicy.Wait };
            run.Put(db);
            run.Advance(8_000);
            var homes = run.State.Newest.Running.Assignments.All.ToDictionary(
                assignment => assignment.Instance,
                assignment => assignment.Node
            );
            run.Put(db with { Count = 1 });
            run.Advance(8_000);
            Assert.Single(run.State.Newest.Running.Assignments.All);

            // Another component occupies the nodes that the instances would get if their data were ignored.
            run.Put(Spec("core", 1) with { Resources = new Resources(1_000, 1_000) });
            run.Advance(5_000);
            var deposed = run.Leader!;
            deposed.KillDaemon();
            while (run.Leader == deposed)
            {
                run.Advance(10);
            }

            deposed.Start();
            run.Put(db);
            run.Advance(10_000);
            Assert.Equal(
                homes,
                run.State.Newest.Running.Assignments.All.Where(assignment => assignment.Instance.Component == "db")
                    .ToDictionary(assignment => assignment.Instance, assignment => assignment.Node)
            );
        }
    }

    private static void RunScenario(ComponentRun run)
    {
        run.Put(Spec("core", 3));
        run.Put(Spec("db", 2) with { Home = HomePolicy.Wait });
        run.RaiseVersion();
        run.Put(WithParts(Spec("app", 2), run.Next(2) == 0));
        run.Advance(7_000);
        for (var i = 0; i < 8; i++)
        {
            InjectFault(run);
            if (run.Next(3) == 0)
            {
                run.Put(
                    WithParts(Spec("app", 2), run.Next(2) == 0) with
                    {
                        Environment = new Dictionary<string, string> { ["N"] = $"{i}" },
                    }
                );
            }

            run.Advance(run.Next(9_000));
            if (run.Next(2) == 0)
            {
                Heal(run);
            }
        }

        Heal(run);
        run.SetDeadTimeout(DeadMs);
        run.IsCalm = true;
        run.Advance(20_000);

        // A node that was unresponsive during a drain returns as draining, so the drain is ended again.
        Heal(run);
        run.Advance(20_000);
        foreach (var assignment in run.State.Newest.Running.Assignments.All)
        {
            SimulationException.Require(
                assignment.Wanted && run.Running(assignment.Instance).Single().Id == assignment.Node,
                $"{assignment.Instance} does not run where it belongs"
            );
        }

        SimulationException.Require(run.State.Newest.Running.Assignments.Count == 7, "not all instances are there");
        SimulationException.Require(
            run.State.Newest.Nodes.Active.All(node => node.State == NodeState.Ready),
            "not all nodes are ready"
        );
    }

    internal static void InjectFault(ComponentRun run)
    {
        var (node, other) = (run.Nodes[run.Next(run.Nodes.Count)], run.Nodes[run.Next(run.Nodes.Count)]);
        run.Log($"faults at n{node.Number}");
        switch (run.Next(17))
        {
            case 0:
                node.KillDaemon();
                break;
            case 1:
                node.CutPower();
                break;
            case 2:
                Isolate(run, node, both: true);
                break;
            case 3:
                Isolate(run, node, both: false);
                break;
            case 4:
                node.IsStalled = true;
                break;
            case 5:
                node.IsFrozen = true;
                break;
            case 6:
                run.Cut(node, other);
                break;
            case 7:
                node.RestartAsPlanned(run.Next(20_000));
                break;
            case 8:
                run.SetDeadTimeout(2_000 + (run.Next(5) * 2_000));
                break;
            case 9 or 10 or >= 13:
                DeclareDead(run, node);
                break;
            case 11:
                node.Reboot(run.Next(5_000));
                break;
            default:
                Drain(run, node);
                break;
        }
    }

    /// <summary>
    /// An operator declares the node dead whether it is or not. Only leases then prevent an instance from running twice.
    /// </summary>
    private static void DeclareDead(ComponentRun run, SimNode node)
    {
        if (run.Next(3) > 0)
        {
            Isolate(run, node, both: run.Next(2) == 0);
        }

        if (run.Next(4) == 0)
        {
            run.SetDeadTimeout(2_000);
        }

        if (run.State.Newest.Nodes.Find(node.Id)!.State == NodeState.Ready)
        {
            run.SetState(node, NodeState.Ready, NodeState.Unreachable);
            run.SetState(node, NodeState.Unreachable, NodeState.Dead);
        }
    }

    private static void Drain(ComponentRun run, SimNode node)
    {
        if (run.State.Newest.Nodes.Find(node.Id)!.State == NodeState.Ready)
        {
            run.SetState(node, NodeState.Ready, NodeState.Draining);
        }
    }

    private static void Isolate(ComponentRun run, SimNode node, bool both)
    {
        var isOutward = run.Next(2) == 0;
        foreach (var other in run.Nodes.Where(other => other != node))
        {
            if (both || isOutward)
            {
                run.Cut(node, other);
            }

            if (both || !isOutward)
            {
                run.Cut(other, node);
            }
        }
    }

    internal static void Heal(ComponentRun run)
    {
        run.Log("healed");
        run.HealLinks();
        foreach (var node in run.Nodes)
        {
            (node.IsFrozen, node.IsStalled) = (false, false);
            if (!node.IsUp)
            {
                node.Start();
            }

            if (run.State.Newest.Nodes.Find(node.Id)!.State == NodeState.Draining)
            {
                run.SetState(node, NodeState.Draining, NodeState.Ready);
            }
        }
    }

    /// <summary>Gives the spec two or three parts, so that an update can add or remove a part.</summary>
    internal static ComponentSpec WithParts(ComponentSpec spec, bool hasMore) =>
        spec with
        {
            Command = [],
            Parts =
            [
                new PartSpec
                {
                    Name = "web",
                    Count = 1,
                    Command = ["/bin/web"],
                    After = new Dictionary<string, PartStage> { ["db"] = PartStage.Healthy },
                },
                new PartSpec
                {
                    Name = "db",
                    Count = 1,
                    Command = ["/bin/db"],
                },
                .. hasMore
                    ?
                    [
                        new PartSpec
                        {
                            Name = "worker",
                            Count = 1,
                            Command = ["/bin/work"],
                            After = new Dictionary<string, PartStage> { ["web"] = PartStage.Running },
                        },
                    ]
                    : Array.Empty<PartSpec>(),
            ],
        };

    private static ComponentSpec Spec(string name, int count) =>
        new()
        {
            Name = name,
            Count = count,
            Command = ["/bin/run"],
            Home = HomePolicy.Anywhere,
        };
}

using Pryvd.Model;
using Pryvd.Model.Components;

namespace Simulation.Components;

/// <summary>
/// Invariants 7 and 19: guards extend leases while no other node can take over. <see cref="ComponentChecks"/> checks throughout
/// that no instance runs twice.
/// </summary>
public sealed class PromiseTests
{
    private const int DeadMs = 5_000;

    private static readonly ComponentSpec Spec = new()
    {
        Name = "web",
        Count = 5,
        Command = ["run"],
        Home = HomePolicy.Anywhere,
    };

    [Theory]
    [InlineData(3, 0)]
    [InlineData(2, 0)]
    [InlineData(2, 1)]
    public void No_instance_restarts_while_too_many_daemons_are_down_for_a_quorum(int daemons, int deadMachines)
    {
        var run = CreateRun(1, nodes: 3);
        run.Nodes.TakeLast(deadMachines).ToList().ForEach(node => node.CutPower());
        run.Advance(deadMachines * 10_000);
        var starts = run.Starts;

        run.Nodes.Take(daemons).ToList().ForEach(node => node.KillDaemon());
        run.Advance(120_000);
        run.Nodes.Take(daemons).ToList().ForEach(node => node.Start());
        run.Advance(15_000);

        Assert.Equal((starts, Spec.Count), (run.Starts, run.Nodes.Sum(node => node.Alive.Count())));
    }

    [Fact]
    public void Daemons_that_stop_one_after_another_leave_an_instance_with_a_standby_running()
    {
        var run = CreateRun(1, nodes: 3, Spec with { Count = 1, Home = HomePolicy.Standby });
        foreach (var node in run.Nodes)
        {
            node.RestartAsPlanned(600_000);
            run.Advance(10_000);
        }

        run.Advance(300_000);

        Assert.Equal((1, 1), (run.Starts, run.Nodes.Sum(node => node.Alive.Count())));
    }

    [Fact]
    public void A_node_that_is_cut_off_from_the_other_guards_stops_its_instances()
    {
        var run = CreateRun(1, nodes: 3);
        var isolated = run.Nodes.First(node => node.Alive.Any());
        run.Nodes.ToList().ForEach(node => node.KillDaemon());
        run.Advance(10_000);

        run.Nodes.ToList().ForEach(node => run.Cut(node, isolated));
        run.Advance(DeadMs / 2);

        Assert.All(run.Nodes, node => Assert.Equal(node != isolated, node.Alive.Any()));
    }

    [Theory]
    [InlineData(false, false, 600)]
    [InlineData(false, true, 1_600)]
    [InlineData(true, false, 3_000)]
    [InlineData(true, true, 5_000)]
    public void Instances_fail_over_in_time_from_a_dead_machine_and_from_a_dead_daemon(
        bool isLeader,
        bool guardLives,
        int limitMs
    )
    {
        for (var seed = 1UL; seed <= 5; seed++)
        {
            var run = CreateRun(seed, nodes: 3, drift: 0);
            var victim = run.Nodes.First(node => node == run.Leader == isLeader);
            Action fault = guardLives ? victim.KillDaemon : victim.CutPower;

            fault();
            run.Advance(DeadMs + limitMs);

            Assert.True(
                run.Nodes.Where(node => node != victim).Sum(node => node.Alive.Count()) == Spec.Count,
                $"SEED={seed}\n{string.Join('\n', run.LogLines.TakeLast(20))}"
            );
        }
    }

    [Fact]
    public void A_wiped_node_waits_until_its_previous_guard_gets_no_more_promises()
    {
        var run = CreateRun(1, nodes: 3);
        var wiped = run.Nodes.First(node => node != run.Leader && node.Alive.Any());

        wiped.LoseData();
        wiped.InstallSnapshot();
        wiped.Start();
        run.Advance(20_000);

        Assert.Equal(Spec.Count, run.Nodes.Sum(node => node.Guard.Alive.Count()));
        Assert.Equal(3, run.State.Newest.Running.PromiseGroups.Values.Count(group => group.IsOpen));
    }

    [Fact]
    public void A_new_guard_of_the_holder_gets_a_new_group()
    {
        var run = CreateRun(1, nodes: 3);
        var holder = run.Nodes[0];
        var before = run.State.Newest.Running.PromiseGroups[holder.Id];

        holder.KillGuard();
        run.Advance(DeadMs);

        Assert.True(run.State.Newest.Running.PromiseGroups[holder.Id] is { IsOpen: true } after && after.Index > before.Index);
    }

    [Fact]
    public void A_broken_guard_of_a_voter_does_not_block_a_later_failover()
    {
        var run = CreateRun(1, nodes: 3);
        var (broken, victim) = (run.Leader!, run.Nodes.First(node => node != run.Leader));
        broken.KillGuard();
        broken.FailsToSetPromises = true;
        run.Advance(DeadMs);

        victim.CutPower();
        run.Advance(2 * DeadMs);

        Assert.DoesNotContain(run.State.Newest.Running.Assignments.All, assignment => assignment.Node == victim.Id);
    }

    [Fact]
    [Trait("Length", "Slow")]
    public void Promises_never_run_an_instance_twice()
    {
        var seeds = ComponentSeeds.Count(30);
        for (var seed = 1UL; seed <= seeds; seed++)
        {
            var run = CreateRun(seed, nodes: 3 + (int)(seed % 3), drift: 0.09, oldGuards: (int)(seed % 4 / 3));
            run.IsCalm = false;
            try
            {
                RunFaults(run);
            }
            catch (SimulationException failure)
            {
                throw new SimulationException(
                    $"{failure.Message}\nSEED={seed}\n{string.Join('\n', run.LogLines.TakeLast(40))}",
                    failure
                );
            }
        }
    }

    private static void RunFaults(ComponentRun run)
    {
        for (var i = 0; i < 30; i++)
        {
            var (node, other) = (run.Nodes[run.Next(run.Nodes.Count)], run.Nodes[run.Next(run.Nodes.Count)]);
            Action[] faults =
            [
                node.KillDaemon,
                node.KillGuard,
                () => run.Nodes.ToList().ForEach(each => each.KillDaemon()),
                () => run.Nodes.Where(each => !each.IsUp && each != node).ToList().ForEach(each => each.Start()),
                () => run.Cut(node, other),
                () => node.IsStalled = true,
                () => DeclareDead(run, node),
                () => ComponentTests.InjectFault(run),
                () => ComponentTests.Heal(run),
                () => ComponentTests.Heal(run),
            ];
            faults[run.Next(faults.Length)]();
            run.Advance(run.Next(run.Next(2) == 0 ? 1_500 : 10_000));
        }

        ComponentTests.Heal(run);
        run.SetDeadTimeout(DeadMs);
        run.IsCalm = true;
        run.Advance(30_000);
        SimulationException.Require(
            run.Nodes.Sum(node => node.Alive.Count()) == Spec.Count
                && run.State.Newest.Running.PromiseGroups.Values.All(group => group.IsOpen),
            "the cluster has not recovered"
        );
    }

    private static void DeclareDead(ComponentRun run, SimNode node)
    {
        node.KillDaemon();
        run.SetState(node, NodeState.Ready, NodeState.Unreachable);
        run.SetState(node, NodeState.Unreachable, NodeState.Dead);
    }

    private static ComponentRun CreateRun(
        ulong seed,
        int nodes,
        ComponentSpec? spec = null,
        double drift = 0.1,
        int oldGuards = 0
    )
    {
        var run = new ComponentRun(seed, nodes, drift, isCalm: true) { StepMs = 10, HasPromises = true };
        run.Nodes.Take(oldGuards).ToList().ForEach(node => node.HasOldGuard = true);
        run.RaiseVersion();
        run.Advance(3_000);
        run.Put(spec ?? Spec);
        run.Advance(12_000);
        return run;
    }
}

using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Tests.Planning;

namespace Pryvd.Tests.Health;

/// <summary>H2, H6, O2: tests when a node is marked unreachable or dead, and when failure detection pauses.</summary>
public sealed class FailureDetectorTests
{
    private static readonly HealthTiming Timing = HealthTiming.From(TimeSpan.FromSeconds(5));
    private static readonly NodeId Self = new("id-n0");

    [Fact]
    public void An_unresponsive_node_becomes_unreachable_and_then_dead_with_the_duration_as_cause()
    {
        var world = Cluster(3, unresponsive: 1);

        Assert.Empty(At(world, 3.4).Verdicts);
        var first = Assert.Single(At(world, 3.5).Verdicts);
        Assert.Equal((NodeState.Unreachable, "no report for 3.5 s"), (first.To, first.Cause));
        world.SetState("n1", NodeState.Unreachable);
        Assert.Empty(At(world, 4.9).Verdicts);
        Assert.Equal(NodeState.Dead, Assert.Single(At(world, 5).Verdicts).To);
    }

    [Fact]
    public void A_new_leader_marks_no_node_before_it_has_listened_for_the_dead_timeout()
    {
        var world = Cluster(3, unresponsive: 1);
        var view = ClusterView.Create(world.Now).Observe(Report(Self, 1), world.Now + TimeSpan.FromSeconds(4.8));

        Assert.Empty(
            FailureDetector.Evaluate(world.State, view, Self, Timing, 0, world.Now + TimeSpan.FromSeconds(4.9)).Verdicts
        );
        Assert.Equal(
            2,
            FailureDetector.Evaluate(world.State, view, Self, Timing, 0, world.Now + TimeSpan.FromSeconds(5)).Verdicts.Count
        );
    }

    [Fact]
    public void A_leader_without_reports_from_its_own_node_marks_no_node()
    {
        var world = Cluster(3, unresponsive: 3);

        var judged = At(world, 20);

        Assert.Empty(judged.Verdicts);
        Assert.Contains("its own node", judged.Paused, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(5, 3, 3)]
    [InlineData(5, 4, 0)]
    [InlineData(100, 20, 20)]
    [InlineData(100, 21, 0)]
    public void Many_unresponsive_nodes_at_once_pause_all_verdicts_with_a_reason(int nodes, int unresponsive, int verdicts)
    {
        var judged = At(Cluster(nodes, unresponsive), 6);

        Assert.Equal((verdicts, unresponsive - verdicts), (judged.Verdicts.Count, judged.Silent.Count));
        Assert.Equal(verdicts == 0, judged.Paused?.Contains("stopped reporting at once", StringComparison.Ordinal) ?? false);
    }

    [Theory]
    [InlineData(12, 9, 9, 9)]
    [InlineData(12, 10, 9, 10)]
    [InlineData(12, 9, 5, 0)]
    public void Machines_that_left_their_discovery_source_do_not_count_towards_the_pause(
        int nodes,
        int unresponsive,
        int unlisted,
        int verdicts
    )
    {
        var world = Cluster(nodes, unresponsive);
        world.Unlist(Enumerable.Range(1, unlisted).Select(number => $"n{number}"));
        Assert.Equal(verdicts, At(world, 6).Verdicts.Count);
    }

    [Fact]
    public void Nodes_that_are_already_dead_do_not_count_towards_the_pause()
    {
        var world = Cluster(8, unresponsive: 6);
        world.SetState("n1", NodeState.Dead);
        world.SetState("n2", NodeState.Dead);
        world.SetState("n3", NodeState.Dead);

        Assert.Equal(3, At(world, 6).Verdicts.Count);
    }

    [Fact]
    public void A_node_that_reports_again_and_has_caught_up_is_ready_even_while_verdicts_pause()
    {
        var world = Cluster(3, unresponsive: 1);
        world.SetState("n1", NodeState.Dead);
        var view = ClusterView.Create(world.Now).Observe(Report(new NodeId("id-n1"), 90), world.Now);

        Assert.Equal(
            NodeState.Ready,
            Assert.Single(FailureDetector.Evaluate(world.State, view, Self, Timing, 100, world.Now).Verdicts).To
        );
        Assert.Empty(FailureDetector.Evaluate(world.State, view, Self, Timing, 10_000, world.Now).Verdicts);
    }

    [Theory]
    [InlineData(NodeState.Ready, NodeState.Ready)]
    [InlineData(NodeState.Draining, NodeState.Draining)]
    [InlineData(NodeState.Decommissioning, NodeState.Decommissioning)]
    [InlineData(NodeState.Commissioning, NodeState.Ready)]
    public void M6_a_node_that_was_unresponsive_returns_to_its_previous_state(NodeState before, NodeState after)
    {
        var world = Cluster(3, unresponsive: 1);
        world.SetState("n1", before);
        world.SetState("n1", NodeState.Unreachable);
        world.SetState("n1", NodeState.Dead);
        var view = ClusterView.Create(world.Now).Observe(Report(new NodeId("id-n1"), 90), world.Now);

        Assert.Equal(after, Assert.Single(FailureDetector.Evaluate(world.State, view, Self, Timing, 100, world.Now).Verdicts).To);
    }

    [Fact]
    public void A_node_in_maintenance_may_be_off()
    {
        var world = Cluster(3, unresponsive: 1);
        world.SetState("n1", NodeState.Maintenance);

        Assert.Empty(At(world, 60).Verdicts);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_newly_expected_node_gets_the_full_timeout_for_its_first_report_regardless_of_old_reports(bool hasReported)
    {
        var world = Cluster(3, unresponsive: 1);
        var n1 = new NodeId("id-n1");
        var (ready, others) = (world.Now + TimeSpan.FromSeconds(195), new[] { Self, new NodeId("id-n2") });
        var view = hasReported ? world.View : ClusterView.Create(world.Now);
        view = view.Await(others, world.Now)
            .Await([.. others, n1], ready)
            .Await([.. others, n1], ready + TimeSpan.FromSeconds(1));

        Judgement After(double seconds) =>
            FailureDetector.Evaluate(
                world.State,
                WithOthersReporting(view, ready + TimeSpan.FromSeconds(seconds)),
                Self,
                Timing,
                0,
                ready + TimeSpan.FromSeconds(seconds)
            );
        Assert.Empty(After(3.4).Verdicts);
        Assert.Equal("no report for 3.5 s", Assert.Single(After(3.5).Verdicts).Cause);
        Assert.NotEqual(Liveness.Alive, FailureDetector.LivenessOf(n1, view, Timing, ready));
    }

    [Fact]
    public void A_planned_stop_is_not_a_failure_until_its_grace_period_has_passed()
    {
        var world = Cluster(3, unresponsive: 1);
        var state = world.State with
        {
            Running = world.State.Running with { Graces = world.State.Running.Graces.Add(new NodeId("id-n1"), 60_000) },
        };
        var stopping = world.View.Observe(Report(new NodeId("id-n1"), 2) with { Sequence = 99, Stopping = true }, world.Now);

        Assert.Empty(
            FailureDetector
                .Evaluate(
                    state,
                    WithOthersReporting(stopping, world.Now + TimeSpan.FromSeconds(63)),
                    Self,
                    Timing,
                    0,
                    world.Now + TimeSpan.FromSeconds(63)
                )
                .Verdicts
        );
        Assert.Single(
            FailureDetector
                .Evaluate(
                    state,
                    WithOthersReporting(stopping, world.Now + TimeSpan.FromSeconds(64)),
                    Self,
                    Timing,
                    0,
                    world.Now + TimeSpan.FromSeconds(64)
                )
                .Verdicts
        );
    }

    [Fact]
    public void A_node_that_announces_a_shutdown_is_dead_even_while_verdicts_pause_and_returns_with_its_next_run()
    {
        var world = Cluster(3, unresponsive: 0);
        var report = Report(new NodeId("id-n1"), 90) with { Sequence = 99, MachineEnds = true };
        var view = ClusterView.Create(world.Now).Observe(report, world.Now);

        StateVerdict? VerdictFor(ClusterView observed) =>
            FailureDetector.Evaluate(world.State, observed, Self, Timing, 100, world.Now).Verdicts.SingleOrDefault();
        Assert.Equal((NodeState.Unreachable, "its machine is shutting down"), (VerdictFor(view)!.To, VerdictFor(view)!.Cause));
        world.SetState("n1", NodeState.Unreachable);
        Assert.Equal(NodeState.Dead, VerdictFor(view)!.To);
        world.SetState("n1", NodeState.Dead);
        Assert.Null(VerdictFor(view));

        Assert.Equal(
            NodeState.Ready,
            VerdictFor(view.Observe(report with { Run = "2", Sequence = 1, MachineEnds = false }, world.Now))!.To
        );
    }

    private static ClusterView WithOthersReporting(ClusterView view, TimeSpan now) =>
        new[] { "id-n0", "id-n2" }.Aggregate(view, (observed, node) =>
            observed.Observe(Report(new NodeId(node), 0) with { Sequence = 1_000 }, now)
        );

    /// <summary>
    /// Creates a cluster led by n0. The unresponsive nodes are counted from n1, so n0 is unresponsive only if all nodes are.
    /// </summary>
    private static PlanWorld Cluster(int nodes, int unresponsive)
    {
        var world = new PlanWorld();
        for (var i = 0; i < nodes; i++)
        {
            world.AddNode($"n{i}", new NodeCapacity(1, 1));
        }

        for (var i = 1; i <= unresponsive; i++)
        {
            world.Reporting.Remove($"n{i % nodes}");
        }

        return world;
    }

    private static Judgement At(PlanWorld world, double seconds)
    {
        var now = world.Now + TimeSpan.FromSeconds(seconds);
        var view = world.Reporting.Keys.Aggregate(world.View, (observed, name) =>
            observed.Observe(Report(world.Node(name).Id, 0) with { Sequence = 100 }, now)
        );
        return FailureDetector.Evaluate(world.State, view, Self, Timing, 0, now);
    }

    private static NodeReport Report(NodeId node, long applied) =>
        new()
        {
            Node = node,
            Run = "1",
            Sequence = 1,
            Capacity = new NodeCapacity(1, 1),
            Score = 100,
            Applied = applied,
        };
}

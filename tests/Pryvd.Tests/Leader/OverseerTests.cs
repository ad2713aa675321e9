using System.Collections.Immutable;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Health;
using Pryvd.Leader;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Tests.Planning;

namespace Pryvd.Tests.Leader;

/// <summary>What the leader proposes, and how often it plans, on a cluster of twenty nodes with forty instances (O2, O5).</summary>
public sealed class OverseerTests
{
    private const int Nodes = 20;

    private readonly PlanWorld _world = new();
    private readonly Overseer _overseer = new(new NodeId("id-n00"));
    private readonly List<OverseerEffect.Propose> _proposed = [];
    private TimeSpan _now = TimeSpan.FromSeconds(1);
    private long _applied = 1_000;
    private long _sequence;

    public OverseerTests()
    {
        for (var i = 0; i < Nodes; i++)
        {
            _world.AddNode($"n{i:D2}", new NodeCapacity(8_000, 8_000));
        }

        _world.PutComponent(TestSpec.Of("core", 2 * Nodes, HomePolicy.Wait));
        _world.Settle();
        Step(new OverseerEvent.Led(_world.State, new LogIndex(_applied), Epoch.First));
        ReportAll();
        Live(TimeSpan.FromSeconds(3));
    }

    [Fact]
    public void Nodes_whose_instances_turn_together_share_a_command_and_the_first_does_not_wait()
    {
        foreach (var node in _world.State.Nodes.Living)
        {
            Report(node, "unhealthy");
        }

        var first = Assert.Single(_proposed);
        Assert.Single(first.Command.RecordStatuses.Nodes);
        Step(new OverseerEvent.Answered(first.Proposal, ProposalFate.Applied, new LogIndex(++_applied), ""));

        var second = _proposed[^1];
        Assert.Equal(2, _proposed.Count);
        Assert.Equal(Nodes - 1, second.Command.RecordStatuses.Nodes.Count);
        Assert.Equal(2 * (Nodes - 1), second.Command.RecordStatuses.Nodes.Sum(node => node.Statuses.Count));
    }

    [Fact]
    public void What_a_node_says_last_is_what_is_told_and_one_that_has_nothing_new_is_left_out()
    {
        var nodes = _world.State.Nodes.Living.ToList();
        Report(nodes[0], "unhealthy");
        Report(nodes[1], "unhealthy");
        Report(nodes[2], "unhealthy");
        Report(nodes[1], "crash_loop");
        Report(nodes[2], "healthy");
        Step(new OverseerEvent.Answered(_proposed.Single().Proposal, ProposalFate.NotTaken, LogIndex.Zero, ""));

        var told = Assert.Single(_proposed[^1].Command.RecordStatuses.Nodes);
        Assert.Equal(nodes[1].Id.Value, told.NodeId);
        Assert.All(told.Statuses, status => Assert.Equal("crash_loop", status.State));
    }

    [Fact]
    public void A_leader_with_nothing_to_do_plans_no_more_however_much_is_reported()
    {
        Assert.Empty(_proposed);
        var plans = _overseer.Plans;
        Assert.InRange(plans, 1, 3);
        for (var i = 0; i < 50; i++)
        {
            var held = _world.State.Running.Assignments.All.ElementAt(i % Nodes);
            _world.SetStatus(held.Instance, i % 2 == 0 ? InstanceState.Unhealthy : InstanceState.Healthy, $"turn {i}");
            ReportAll(score: 1 + i);
            Step(new OverseerEvent.Changed(_world.State, new LogIndex(++_applied)));
            Step(new OverseerEvent.Tick());
        }

        Assert.Equal(plans, _overseer.Plans);
        Assert.Empty(_proposed);
    }

    /// <summary>Another replica or a standby may be able to take over.</summary>
    [Fact]
    public void An_instance_that_loses_its_data_while_all_is_well_is_planned_for_within_two_seconds()
    {
        var plans = _overseer.Plans;
        _world.SetStatus(_world.State.Running.Assignments.All.First().Instance, InstanceState.DataLost);
        Step(new OverseerEvent.Changed(_world.State, new LogIndex(++_applied)));
        Live(TimeSpan.FromSeconds(2.5));
        Assert.Equal(plans + 1, _overseer.Plans);
    }

    [Fact]
    public void A_node_that_dies_and_a_component_that_waits_are_planned_for()
    {
        var plans = _overseer.Plans;
        _world.PutComponent(TestSpec.Of("huge", 1, resources: new Resources(9_000, 0)));
        Step(new OverseerEvent.Changed(_world.State, new LogIndex(++_applied)));
        Step(new OverseerEvent.Tick());
        Assert.Equal(plans + 1, _overseer.Plans);

        // The component waits for capacity, so the leader plans again periodically, but not on every report.
        Live(TimeSpan.FromSeconds(10));
        Assert.InRange(_overseer.Plans, plans + 4, plans + 8);
    }

    [Fact]
    public void A_job_that_the_leader_cannot_take_on_because_of_a_fault_holds_up_nothing_else()
    {
        var job = new Job { Id = 7, Kind = "move", Step = "none", State = JobState.Halted, Subjects = default, Values = ImmutableSortedDictionary<string, string>.Empty };
        _world.PutComponent(TestSpec.Of("web", 1));
        Step(new OverseerEvent.Changed(_world.State with { Jobs = _world.State.Jobs.Add(job.Id, job) }, new LogIndex(++_applied)));

        var effects = _overseer.Step(new OverseerEvent.Tick(), _now);
        Assert.Equal("job 7", Assert.Single(effects.OfType<OverseerEffect.Fault>()).Work);
        Assert.Equal("web", Assert.Single(Assert.Single(effects.OfType<OverseerEffect.Propose>()).Command.Decide.Decisions).Component);
    }

    [Fact]
    public void The_end_of_a_run_at_a_set_time_is_planned_for_at_once()
    {
        _world.PutComponent(TestSpec.Of("night", 1) with { Schedule = new ScheduleSpec("0 3 * * *", ScheduleSpec.Utc), Checks = [RunOnce.Check] });
        _world.Settle();
        Step(new OverseerEvent.Changed(_world.State, new LogIndex(++_applied)));
        Live(TimeSpan.FromSeconds(3));
        var plans = _overseer.Plans;

        var held = _world.State.Running.Assignments.Of("night").Single();
        Report(_world.State.Nodes.Find(held.Node)!, "gave_up");
        _world.SetStatus(held.Instance, InstanceState.GaveUp);
        Step(new OverseerEvent.Changed(_world.State, new LogIndex(++_applied)));
        Step(new OverseerEvent.Tick());
        Assert.Equal(plans + 1, _overseer.Plans);
    }

    [Fact]
    public void A_plan_of_more_than_one_command_goes_out_at_once_and_the_next_waits_for_all_of_it()
    {
        _world.PutComponent(TestSpec.Of("many", 1_000));
        _world.PutComponent(TestSpec.Of("more", 500));
        Step(new OverseerEvent.Changed(_world.State, new LogIndex(++_applied)));
        Step(new OverseerEvent.Tick());
        Assert.Equal([1_000, 500], _proposed.Select(item => item.Command.Decide.Decisions.Count));

        var plans = _overseer.Plans;
        Step(new OverseerEvent.Answered(_proposed[1].Proposal, ProposalFate.Applied, new LogIndex(_applied), ""));
        Step(new OverseerEvent.Tick());
        Assert.Equal(plans, _overseer.Plans);
        Step(new OverseerEvent.Answered(_proposed[0].Proposal, ProposalFate.NotTaken, LogIndex.Zero, ""));
        Step(new OverseerEvent.Tick());
        Assert.Equal(plans + 1, _overseer.Plans);
    }

    [Fact]
    public void H2_a_node_that_has_just_become_ready_is_not_called_silent_for_the_time_before()
    {
        Live(TimeSpan.FromSeconds(195));
        _proposed.Clear();
        _world.AddNode("n99", new NodeCapacity(8_000, 8_000));
        Step(new OverseerEvent.Changed(_world.State, new LogIndex(++_applied)));
        Step(new OverseerEvent.Tick());
        Assert.DoesNotContain(_proposed, item => item.Command.ChangeNodeState is not null);

        Live(TimeSpan.FromSeconds(10), silent: "n99");
        Assert.Equal("no report for 3.5 s", Assert.Single(_proposed, item => item.Command.ChangeNodeState is not null).Command.Cause);
    }

    /// <summary>
    /// A busy machine may pause repeatedly. If each pause reset the timer, detection would take the full timeout again every
    /// time.
    /// </summary>
    [Fact]
    public void H2_a_leader_that_stands_still_for_a_moment_calls_a_dead_node_dead_later_by_that_moment_only()
    {
        Live(TimeSpan.FromSeconds(4), silent: "n07");
        var silent = Assert.Single(_proposed, item => item.Command.ChangeNodeState is not null);
        _world.SetState("n07", NodeState.Unreachable);
        Step(new OverseerEvent.Changed(_world.State, new LogIndex(++_applied)));
        Step(new OverseerEvent.Answered(silent.Proposal, ProposalFate.Applied, new LogIndex(_applied), ""));
        _proposed.Clear();

        _now += TimeSpan.FromSeconds(3);
        Live(TimeSpan.FromSeconds(2), silent: "n07");
        Assert.Equal("dead", Assert.Single(_proposed, item => item.Command.ChangeNodeState is not null).Command.ChangeNodeState.To);
    }

    private void Live(TimeSpan time, string silent = "")
    {
        for (var until = _now + time; _now < until;)
        {
            _now += TimeSpan.FromMilliseconds(100);
            if (_now.Milliseconds == 0)
            {
                ReportAll(silent: silent);
            }

            Step(new OverseerEvent.Tick());
        }
    }

    private void ReportAll(int score = 100, string silent = "")
    {
        foreach (var node in _world.State.Nodes.Living.Where(node => node.Name != silent))
        {
            Report(node, null, score);
        }
    }

    /// <summary>
    /// Sends a node's report with the given state for all its instances, or with no status changes if the state is null.
    /// </summary>
    private void Report(Node node, string? state, int score = 100)
    {
        var report = new AgentReport
        {
            NodeId = node.Id.Value,
            RunId = "1",
            Sequence = ++_sequence,
            Capacity = new Capacity { CpuMillis = 8_000, MemoryMb = 8_000 },
            Score = score,
            Applied = _applied,
        };
        report.Statuses.Add(_world.State.Running.Assignments.On(node.Id).Where(_ => state is not null).Select(held => new StatusRecord
        {
            Component = held.Instance.Component, Ordinal = held.Instance.Ordinal, Generation = held.Generation, SpecVersion = held.RunVersion, State = state,
        }));
        Step(new OverseerEvent.Reported(_sequence, report));
    }

    private void Step(OverseerEvent happened) => _proposed.AddRange(_overseer.Step(happened, _now).OfType<OverseerEffect.Propose>());
}

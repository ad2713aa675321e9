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
public sealed class LeaderLoopTests
{
    private const int Nodes = 20;

    private readonly PlanWorld _world = new();
    private readonly LeaderLoop _loop = new(new NodeId("id-n00"));
    private readonly List<LeaderEffect.Propose> _proposed = [];
    private TimeSpan _now = TimeSpan.FromSeconds(1);
    private long _applied = 1_000;
    private long _sequence;

    /// <summary>The instance whose standby is reported as complete.</summary>
    private Assignment? _standby;

    public LeaderLoopTests()
    {
        for (var i = 0; i < Nodes; i++)
        {
            _world.AddNode($"n{i:D2}", new NodeCapacity(8_000, 8_000));
        }

        _world.PutComponent(TestSpec.Create("core", 2 * Nodes, HomePolicy.Wait));
        _world.Settle();
        Step(new LeaderEvent.LeadershipGained(_world.State, new LogIndex(_applied), Epoch.First));
        ReportAll();
        RunFor(TimeSpan.FromSeconds(3));
    }

    [Fact]
    public void Simultaneous_status_changes_share_a_command_and_the_first_does_not_wait()
    {
        foreach (var node in _world.State.Nodes.Active)
        {
            Report(node, "unhealthy");
        }

        var first = Assert.Single(_proposed);
        Assert.Single(first.Command.RecordStatuses.Nodes);
        Step(new LeaderEvent.Answered(first.Proposal, ProposalOutcome.Applied, new LogIndex(++_applied), ""));

        var second = _proposed[^1];
        Assert.Equal(2, _proposed.Count);
        Assert.Equal(Nodes - 1, second.Command.RecordStatuses.Nodes.Count);
        Assert.Equal(2 * (Nodes - 1), second.Command.RecordStatuses.Nodes.Sum(node => node.Statuses.Count));
    }

    [Fact]
    public void Only_the_latest_status_of_a_node_is_proposed_and_unchanged_nodes_are_omitted()
    {
        var nodes = _world.State.Nodes.Active.ToList();
        Report(nodes[0], "unhealthy");
        Report(nodes[1], "unhealthy");
        Report(nodes[2], "unhealthy");
        Report(nodes[1], "crash_loop");
        Report(nodes[2], "healthy");
        Step(new LeaderEvent.Answered(_proposed.Single().Proposal, ProposalOutcome.Rejected, LogIndex.Zero, ""));

        var recorded = Assert.Single(_proposed[^1].Command.RecordStatuses.Nodes);
        Assert.Equal(nodes[1].Id.Value, recorded.NodeId);
        Assert.All(recorded.Statuses, status => Assert.Equal("crash_loop", status.State));
    }

    [Fact]
    public void An_idle_leader_does_not_plan_again_however_many_reports_arrive()
    {
        Assert.Empty(_proposed);
        var plans = _loop.Plans;
        Assert.InRange(plans, 1, 3);
        for (var i = 0; i < 50; i++)
        {
            var assignment = _world.State.Running.Assignments.All.ElementAt(i % Nodes);
            _world.SetStatus(assignment.Instance, i % 2 == 0 ? InstanceState.Unhealthy : InstanceState.Healthy, $"turn {i}");
            ReportAll(score: 1 + i);
            Step(new LeaderEvent.Changed(_world.State, new LogIndex(++_applied)));
            Step(new LeaderEvent.Tick());
        }

        Assert.Equal(plans, _loop.Plans);
        Assert.Empty(_proposed);
    }

    /// <summary>Another replica or a standby may be able to take over.</summary>
    [Fact]
    public void Data_loss_in_a_healthy_cluster_triggers_a_plan_within_two_seconds()
    {
        var plans = _loop.Plans;
        _world.SetStatus(_world.State.Running.Assignments.All.First().Instance, InstanceState.DataLost);
        Step(new LeaderEvent.Changed(_world.State, new LogIndex(++_applied)));
        RunFor(TimeSpan.FromSeconds(2.5));
        Assert.Equal(plans + 1, _loop.Plans);
    }

    [Fact]
    public void A_node_that_dies_and_a_component_that_waits_are_planned_for()
    {
        var plans = _loop.Plans;
        _world.PutComponent(TestSpec.Create("huge", 1, resources: new Resources(9_000, 0)));
        Step(new LeaderEvent.Changed(_world.State, new LogIndex(++_applied)));
        Step(new LeaderEvent.Tick());
        Assert.Equal(plans + 1, _loop.Plans);

        // The component waits for capacity, so the leader plans again periodically, but not on every report.
        RunFor(TimeSpan.FromSeconds(10));
        Assert.InRange(_loop.Plans, plans + 4, plans + 8);
    }

    [Fact]
    public void A_job_that_throws_does_not_block_other_work()
    {
        var job = new Job
        {
            Id = 7,
            Kind = "move",
            Step = "none",
            State = JobState.Halted,
            Subjects = default,
            Values = ImmutableSortedDictionary<string, string>.Empty,
        };
        _world.PutComponent(TestSpec.Create("web", 1));
        Step(new LeaderEvent.Changed(_world.State with { Jobs = _world.State.Jobs.Add(job.Id, job) }, new LogIndex(++_applied)));

        var effects = _loop.Step(new LeaderEvent.Tick(), _now);
        Assert.Equal("job 7", Assert.Single(effects.OfType<LeaderEffect.Fault>()).Work);
        Assert.Equal(
            "web",
            Assert.Single(Assert.Single(effects.OfType<LeaderEffect.Propose>()).Command.Decide.Decisions).Component
        );
    }

    [Fact]
    public void The_end_of_a_scheduled_run_triggers_a_plan_immediately()
    {
        _world.PutComponent(
            TestSpec.Create("night", 1) with
            {
                Schedule = new ScheduleSpec("0 3 * * *", ScheduleSpec.Utc),
                Checks = [RunOnce.Check],
            }
        );
        _world.Settle();
        Step(new LeaderEvent.Changed(_world.State, new LogIndex(++_applied)));
        RunFor(TimeSpan.FromSeconds(3));
        var plans = _loop.Plans;

        var assignment = _world.State.Running.Assignments.ForComponent("night").Single();
        Report(_world.State.Nodes.Find(assignment.Node)!, "gave_up");
        _world.SetStatus(assignment.Instance, InstanceState.GaveUp);
        Step(new LeaderEvent.Changed(_world.State, new LogIndex(++_applied)));
        Step(new LeaderEvent.Tick());
        Assert.Equal(plans + 1, _loop.Plans);
    }

    [Fact]
    public void All_commands_of_a_plan_are_proposed_together_and_the_next_plan_waits_for_them()
    {
        _world.PutComponent(TestSpec.Create("many", 1_000));
        _world.PutComponent(TestSpec.Create("more", 500));
        Step(new LeaderEvent.Changed(_world.State, new LogIndex(++_applied)));
        Step(new LeaderEvent.Tick());
        Assert.Equal([1_000, 500], _proposed.Select(item => item.Command.Decide.Decisions.Count));

        var plans = _loop.Plans;
        Step(new LeaderEvent.Answered(_proposed[1].Proposal, ProposalOutcome.Applied, new LogIndex(_applied), ""));
        Step(new LeaderEvent.Tick());
        Assert.Equal(plans, _loop.Plans);
        Step(new LeaderEvent.Answered(_proposed[0].Proposal, ProposalOutcome.Rejected, LogIndex.Zero, ""));
        Step(new LeaderEvent.Tick());
        Assert.Equal(plans + 1, _loop.Plans);
    }

    [Fact]
    public void H2_the_time_before_a_node_became_ready_does_not_count_as_missed_reports()
    {
        RunFor(TimeSpan.FromSeconds(195));
        _proposed.Clear();
        _world.AddNode("n99", new NodeCapacity(8_000, 8_000));
        Step(new LeaderEvent.Changed(_world.State, new LogIndex(++_applied)));
        Step(new LeaderEvent.Tick());
        Assert.DoesNotContain(_proposed, item => item.Command.ChangeNodeState is not null);

        RunFor(TimeSpan.FromSeconds(10), unresponsive: "n99");
        Assert.Equal(
            "no report for 3.5 s",
            Assert.Single(_proposed, item => item.Command.ChangeNodeState is not null).Command.Cause
        );
    }

    /// <summary>
    /// A busy machine may pause repeatedly. If each pause reset the timer, detection would take the full timeout again every
    /// time.
    /// </summary>
    [Fact]
    public void H2_a_leader_pause_delays_failure_detection_only_by_the_length_of_the_pause()
    {
        RunFor(TimeSpan.FromSeconds(4), unresponsive: "n07");
        var unresponsive = Assert.Single(_proposed, item => item.Command.ChangeNodeState is not null);
        _world.SetState("n07", NodeState.Unreachable);
        Step(new LeaderEvent.Changed(_world.State, new LogIndex(++_applied)));
        Step(new LeaderEvent.Answered(unresponsive.Proposal, ProposalOutcome.Applied, new LogIndex(_applied), ""));
        _proposed.Clear();

        _now += TimeSpan.FromSeconds(3);
        RunFor(TimeSpan.FromSeconds(2), unresponsive: "n07");
        Assert.Equal(
            "dead",
            Assert.Single(_proposed, item => item.Command.ChangeNodeState is not null).Command.ChangeNodeState.To
        );
    }

    [Theory]
    [InlineData(0, 0, false, true)]
    [InlineData(4, 1, false, true)]
    [InlineData(4, 7, false, false)]
    [InlineData(60, 1, false, false)]
    [InlineData(0, 0, true, false)]
    public void A_node_that_went_away_without_a_quorum_may_have_shut_down(
        int quorumSeconds,
        ulong predecessor,
        bool hasReported,
        bool expected
    )
    {
        var nodes = _world.State.Nodes.Put(_world.Node("n07") with { Member = new MemberId(7) });
        Step(
            new LeaderEvent.LeadershipGained(_world.State with { Nodes = nodes }, new LogIndex(_applied), Epoch.First)
            {
                QuorumAge = TimeSpan.FromSeconds(quorumSeconds),
                Predecessor = new MemberId(predecessor),
            }
        );
        ReportAll(unresponsive: hasReported ? "" : "n07");
        RunFor(TimeSpan.FromSeconds(6), unresponsive: "n07");

        var verdict = Assert.Single(_proposed, item => item.Command.ChangeNodeState is not null);
        Assert.Equal(expected, verdict.Command.ChangeNodeState.MayHaveShutDown);
    }

    [Fact]
    public void A_restart_counts_against_the_budget_before_it_is_committed()
    {
        LeaderEffect.StopAnswered Ask(int ordinal) =>
            _loop
                .Step(new LeaderEvent.StopRequested(ordinal, new InstanceId("core", ordinal)), _now)
                .OfType<LeaderEffect.StopAnswered>()
                .Single();

        var first = Ask(0);
        Assert.Null(first.Hold);
        Assert.NotNull(Ask(1).Hold);

        Step(new LeaderEvent.Answered(first.Proposal, ProposalOutcome.Rejected, LogIndex.Zero, ""));
        Assert.Null(Ask(1).Hold);
    }

    [Fact]
    public void An_exception_while_drains_are_planned_does_not_prevent_a_failover()
    {
        var (db, broken) = (new InstanceId("db", 0), new InstanceId("broken", 0));
        _world.PutComponent(TestSpec.Create("db", 1, HomePolicy.Standby) with { StandbyAfterMs = 1_000 });
        _world.PutComponent(TestSpec.Create("broken", 1, HomePolicy.Move));
        _world.Settle();
        _world.SetStatus(db, InstanceState.DataLost, "no folder");
        _world.SetState(_world.Input.NameOf(_world.State.Running.Assignments.Find(broken)!.Node), NodeState.Draining);
        var running = _world.State.Running;
        _standby = running.Assignments.Find(db);
        ReportAll();
        var state = _world.State with
        {
            TimeMs = _world.Input.TimeMs + 600_000,
            Running = running with { Components = running.Components.Remove("broken") },
        };
        Step(new LeaderEvent.Changed(state, new LogIndex(++_applied)));
        _now += TimeSpan.FromSeconds(1);
        var effects = _loop.Step(new LeaderEvent.Tick(), _now);

        Assert.Contains(effects, effect => effect is LeaderEffect.Fault { Work: "starting the moves of drains" });
        Assert.Contains(effects, effect => effect is LeaderEffect.Propose { Command.PutJob: not null });
    }

    private void RunFor(TimeSpan time, string unresponsive = "")
    {
        for (var until = _now + time; _now < until; )
        {
            _now += TimeSpan.FromMilliseconds(100);
            if (_now.Milliseconds == 0)
            {
                ReportAll(unresponsive: unresponsive);
            }

            Step(new LeaderEvent.Tick());
        }
    }

    private void ReportAll(int score = 100, string unresponsive = "")
    {
        foreach (var node in _world.State.Nodes.Active.Where(node => node.Name != unresponsive))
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
        report.Statuses.Add(
            _world
                .State.Running.Assignments.On(node.Id)
                .Where(_ => state is not null)
                .Select(assignment => new StatusRecord
                {
                    Component = assignment.Instance.Component,
                    Ordinal = assignment.Instance.Ordinal,
                    Generation = assignment.Generation,
                    SpecVersion = assignment.RunVersion,
                    State = state,
                })
        );
        if (_standby?.Standby == node.Id)
        {
            report.Standbys.Add(
                new StandbyReport
                {
                    Component = _standby.Instance.Component,
                    MomentMs = _world.Input.TimeMs,
                    Term = _standby.History.StandbyTerm,
                }
            );
        }

        Step(new LeaderEvent.Reported(_sequence, report));
    }

    private void Step(LeaderEvent input) => _proposed.AddRange(_loop.Step(input, _now).OfType<LeaderEffect.Propose>());
}

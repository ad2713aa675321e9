using FsCheck;
using FsCheck.Fluent;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Health;
using Pryvd.Leader;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Tests.Planning;

namespace Pryvd.Tests.Leader;

/// <summary>H4, invariants 7 and 9: which reports a leader answers, when, and with which leases.</summary>
public sealed class LeaderLoopLeaseTests
{
    private static readonly InstanceId Core0 = new("core", 0);

    private readonly PlanWorld _world = new();
    private readonly LeaderLoop _loop = new(new NodeId("id-n0"));
    private readonly List<LeaderEffect> _effects = [];
    private readonly Assignment _assignment;
    private TimeSpan _now = TimeSpan.FromSeconds(1);
    private long _applied = 1_000;
    private long _sequence;

    public LeaderLoopLeaseTests()
    {
        for (var i = 0; i < 3; i++)
        {
            _world.AddNode($"n{i}", new NodeCapacity(8_000, 8_000));
        }

        _world.PutComponent(TestSpec.Create("core", 1));
        _world.Settle();
        _assignment = _world.State.Running.Assignments.Find(Core0)!;
        Step(new LeaderEvent.LeadershipGained(_world.State, new LogIndex(_applied), Epoch.First));
    }

    [Fact]
    public void A_lease_is_granted_when_a_round_started_after_the_report_confirms_leadership()
    {
        Report(claim: _assignment.Generation);
        Report(claim: _assignment.Generation);

        var first = Assert.Single(_effects.OfType<LeaderEffect.Confirm>());
        Assert.Empty(Replies);
        Confirm(first, leads: true);
        Assert.Equal(1, Assert.Single(Replies).Ticket);
        var lease = Assert.Single(Replies[0].Message.Leases);
        Assert.Equal((_assignment.Generation, 4_000), (lease.Generation, lease.TtlMs));

        // The second report arrived during the first round, so it waits for its own round.
        var second = _effects.OfType<LeaderEffect.Confirm>().Last();
        Assert.NotEqual(first.Round, second.Round);
        Confirm(first, leads: true);
        Assert.Single(Replies);
        Confirm(second, leads: true);
        Assert.Equal(2, Replies.Count);
    }

    [Fact]
    public void Ticks_ask_for_a_confirmation_only_when_a_lease_has_run_out()
    {
        var leaseEnd = _now + HealthTiming.WaitFor(HealthTiming.From(_world.State).LeaseTtl);
        Report(claim: _assignment.Generation);
        ConfirmAll();
        _effects.Clear();

        while (_now < leaseEnd)
        {
            Assert.Empty(_effects.OfType<LeaderEffect.Confirm>());
            _now += TimeSpan.FromMilliseconds(100);
            Step(new LeaderEvent.Tick());
        }

        Confirm(Assert.Single(_effects.OfType<LeaderEffect.Confirm>()), leads: true);
        Assert.True(_loop.Input!.LeaseHasExpired(_assignment));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void In_a_large_cluster_a_report_waits_for_a_later_report_or_the_next_tick(bool isTick)
    {
        for (var i = 3; i < 100; i++)
        {
            _world.AddNode($"n{i}", new NodeCapacity(8_000, 8_000));
        }

        Step(new LeaderEvent.Changed(_world.State, new LogIndex(++_applied)));
        Report(claim: _assignment.Generation);
        ConfirmAll();
        _effects.Clear();

        _now += TimeSpan.FromMilliseconds(10);
        Report(claim: _assignment.Generation);
        Assert.Empty(_effects);
        if (isTick)
        {
            Step(new LeaderEvent.Tick());
        }
        else
        {
            _now += TimeSpan.FromMilliseconds(30);
            Report(claim: _assignment.Generation, node: new NodeId("id-n99"));
        }

        Confirm(Assert.Single(_effects.OfType<LeaderEffect.Confirm>()), leads: true);
        Assert.Single(Replies.SelectMany(reply => reply.Message.Leases));
    }

    [Fact]
    public void A_new_leader_does_not_wait_for_the_lease_of_an_instance_that_a_shutdown_has_stopped()
    {
        Report(claim: null);
        Report(claim: null, applied: _applied - 1, machineEnds: true);
        Assert.False(_loop.Input!.LeaseHasExpired(_assignment));

        Report(claim: null, machineEnds: true);
        Assert.True(_loop.Input!.LeaseHasExpired(_assignment));
    }

    [Fact]
    public void A_new_leader_waits_for_the_lease_of_an_instance_that_still_runs_in_a_shutdown()
    {
        Report(claim: _assignment.Generation, machineEnds: true);

        Assert.False(_loop.Input!.LeaseHasExpired(_assignment));
    }

    [Fact]
    public void A_leader_that_no_quorum_confirms_grants_nothing()
    {
        Report(claim: _assignment.Generation);
        Confirm(_effects.OfType<LeaderEffect.Confirm>().Single(), leads: false);

        Assert.Empty(Replies);
        Assert.Equal(1, Assert.Single(_effects.OfType<LeaderEffect.Refuse>()).Ticket);
    }

    [Fact]
    public void An_older_generation_or_another_nodes_instance_gets_no_lease()
    {
        Report(claim: _assignment.Generation - 1);
        Confirm(_effects.OfType<LeaderEffect.Confirm>().Last(), leads: true);
        Report(claim: _assignment.Generation, node: _world.State.Nodes.Active.First(node => node.Id != _assignment.Node).Id);
        Confirm(_effects.OfType<LeaderEffect.Confirm>().Last(), leads: true);

        Assert.Equal(2, Replies.Count);
        Assert.All(Replies, reply => Assert.Empty(reply.Message.Leases));
    }

    [Fact]
    public void A_claim_is_revoked_only_if_another_node_has_taken_over()
    {
        Report(claim: _assignment.Generation - 1);
        ConfirmAll();
        Report(claim: _assignment.Generation - 1, node: _world.State.Nodes.Active.First(node => node.Id != _assignment.Node).Id);
        ConfirmAll();

        Assert.Equal([0, 1], Replies.Select(reply => reply.Message.Revoked.Count));
    }

    [Fact]
    public void A_stopped_instance_whose_lease_has_ended_gets_no_new_one()
    {
        _world.Change(Core0, assignment => assignment with { Wanted = false });
        _now += TimeSpan.FromSeconds(10);
        Report(claim: _assignment.Generation);
        ConfirmAll();

        Assert.Empty(Assert.Single(Replies).Message.Leases);
    }

    [Fact]
    public void A_planned_stop_is_answered_after_its_grace_is_committed_and_leases_are_extended_by_it()
    {
        Report(claim: _assignment.Generation, stopping: true);
        Assert.Equal(60_000, Assert.Single(Graces).GraceMs);
        Confirm(_effects.OfType<LeaderEffect.Confirm>().First(), leads: true);
        Assert.Empty(Replies);

        SetGrace(60_000);
        ConfirmAll();
        Assert.Equal(64_000, Assert.Single(Assert.Single(Replies).Message.Leases).TtlMs);
    }

    [Fact]
    public void The_grace_ends_when_the_next_run_has_applied_it_and_holds_at_most_a_normal_lease()
    {
        Report(claim: _assignment.Generation, stopping: true);
        SetGrace(60_000);
        ConfirmAll();
        var proposedBefore = Graces.Count();

        Report(claim: _assignment.Generation, run: "2", remainingMs: 61_000);
        Tick();
        Report(claim: _assignment.Generation, run: "2", remainingMs: 3_000, applied: 900);
        Tick();
        Report(claim: _assignment.Generation, run: "2");
        Tick();
        Assert.Equal(proposedBefore, Graces.Count());

        Report(claim: _assignment.Generation, run: "2", remainingMs: 3_000);
        Tick();
        Assert.Equal(0, Graces.Last().GraceMs);
        Assert.Equal(proposedBefore + 1, Graces.Count());
    }

    /// <summary>
    /// For any sequence of events, each report is answered at most once, only by a confirmed leader, and only with leases that it
    /// claimed.
    /// </summary>
    [Fact]
    public void No_order_of_events_answers_a_report_twice_or_grants_an_unclaimed_lease() =>
        Prop.ForAll(Gen.Choose(0, 6).ListOf().ToArbitrary(), actions =>
            {
                var run = new LeaderLoopLeaseTests();
                foreach (var action in actions)
                {
                    run.RunAction(action);
                }

                run.Step(new LeaderEvent.LeadershipLost());
                var tickets = run
                    ._effects.Select(effect =>
                        effect switch
                        {
                            LeaderEffect.Reply reply => reply.Ticket,
                            LeaderEffect.Refuse refuse => refuse.Ticket,
                            _ => 0,
                        }
                    )
                    .Where(ticket => ticket > 0)
                    .ToList();
                Assert.Equal(tickets.Count, tickets.Distinct().Count());
                Assert.Equal(Enumerable.Range(1, (int)run._sequence).Select(i => (long)i), tickets.Order());
                Assert.All(run.Replies.SelectMany(reply => reply.Message.Leases), lease =>
                    Assert.Equal(run._assignment.Generation, lease.Generation)
                );
            })
            .Check(Config.QuickThrowOnFailure.WithMaxTest(300));

    private List<LeaderEffect.Reply> Replies => [.. _effects.OfType<LeaderEffect.Reply>()];

    private IEnumerable<SetGrace> Graces =>
        _effects.OfType<LeaderEffect.Propose>().Select(propose => propose.Command.SetGrace).OfType<SetGrace>();

    private void RunAction(int action)
    {
        _now += TimeSpan.FromMilliseconds(100);
        switch (action)
        {
            case 0:
                Report(claim: _assignment.Generation);
                break;
            case 1:
                Report(claim: _assignment.Generation - 1, stopping: true);
                break;
            case 2:
                Report(claim: null, node: new NodeId("id-n0"));
                break;
            case 3:
                ConfirmAll();
                break;
            case 4:
                Step(
                    new LeaderEvent.Confirmed(
                        _effects.OfType<LeaderEffect.Confirm>().Select(c => c.Round).DefaultIfEmpty().Max(),
                        false,
                        _world.State,
                        new LogIndex(_applied)
                    )
                );
                break;
            case 5:
                Step(new LeaderEvent.LeadershipLost());
                break;
            default:
                Step(new LeaderEvent.LeadershipGained(_world.State, new LogIndex(_applied), Epoch.First));
                break;
        }
    }

    private void Report(
        long? claim,
        bool stopping = false,
        string run = "1",
        long? remainingMs = null,
        long? applied = null,
        NodeId? node = null,
        bool machineEnds = false
    )
    {
        var report = new AgentReport
        {
            NodeId = (node ?? _assignment.Node).Value,
            RunId = run,
            Sequence = ++_sequence,
            Capacity = new Capacity { CpuMillis = 8_000, MemoryMb = 8_000 },
            Score = 100,
            Applied = applied ?? _applied,
            Stopping = stopping,
            MachineEnds = machineEnds,
        };
        if (claim is { } generation)
        {
            report.Claims.Add(
                new LeaseClaim
                {
                    Component = "core",
                    Ordinal = 0,
                    Generation = generation,
                }
            );
            if (remainingMs is { } remaining)
            {
                report.Claims[0].HeldMs = remaining;
            }
        }

        Step(new LeaderEvent.Reported(_sequence, report));
    }

    private void Confirm(LeaderEffect.Confirm round, bool leads) =>
        Step(new LeaderEvent.Confirmed(round.Round, leads, _world.State, new LogIndex(_applied)));

    /// <summary>Confirms repeatedly, because a new round starts as long as a report is waiting.</summary>
    private void ConfirmAll()
    {
        for (var i = 0; i < 5; i++)
        {
            _effects.OfType<LeaderEffect.Confirm>().ToList().ForEach(round => Confirm(round, leads: true));
        }
    }

    /// <summary>Simulates the commit of a grace period.</summary>
    private void SetGrace(long graceMs)
    {
        _world.SetGrace(_assignment.Node, graceMs);
        Step(new LeaderEvent.Changed(_world.State, new LogIndex(++_applied)));
        foreach (
            var propose in _effects.OfType<LeaderEffect.Propose>().Where(propose => propose.Command.SetGrace is not null).ToList()
        )
        {
            Step(new LeaderEvent.Answered(propose.Proposal, ProposalOutcome.Applied, new LogIndex(_applied), ""));
        }

        Tick();
    }

    private void Tick()
    {
        _now += TimeSpan.FromMilliseconds(100);
        Step(new LeaderEvent.Tick());
    }

    private void Step(LeaderEvent input) => _effects.AddRange(_loop.Step(input, _now));
}

using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Planning;

namespace Pryvd.Tests.Planning;

/// <summary>A mirrored instance runs on "home". The node "old" has most of its data, and "new" would be chosen otherwise.</summary>
public sealed class ReturningCopiesTests
{
    private static readonly InstanceId Db = new("db", 0);
    private readonly PlanWorld _world = new();

    public ReturningCopiesTests()
    {
        _world.AddNode("home", new NodeCapacity(16_000, 16_000));
        _world.AddNode("old", new NodeCapacity(4_000, 4_000));
        _world.AddNode("new", new NodeCapacity(8_000, 8_000));
        _world.PutComponent(TestSpec.Create("db", 1, HomePolicy.Wait) with { StandbyMs = Standbys.Continuous });
        _world.Settle();
        Assert.Equal(_world.Node("home").Id, _world.State.Running.Assignments.Find(Db)!.Node);
    }

    [Theory]
    [InlineData(false, 15)]
    [InlineData(true, 600)]
    public void A_standby_whose_machine_has_shut_down_is_replaced_later(bool isAnnounced, int seconds)
    {
        SetStandby("old");
        Leave("old", isAnnounced);

        Assert.Null(ChosenAfter(seconds - 2));
        Assert.Equal("new", ChosenAfter(3));
    }

    [Theory]
    [InlineData(true, "old")]
    [InlineData(false, "new")]
    public void A_former_home_is_preferred_unless_it_has_lost_writes(bool isLossless, string expected)
    {
        FailOver(isLossless);
        SetStandby(null);

        Assert.Equal(expected, ChosenAfter(1));
    }

    [Fact]
    public void A_former_home_that_has_shut_down_is_awaited_for_ten_minutes()
    {
        FailOver(isLossless: true);
        SetStandby(null);
        _world.ShutDown("old");

        Assert.Null(ChosenAfter(598));
        Assert.Equal("new", ChosenAfter(3));
    }

    [Theory]
    [InlineData(true, false, "old")]
    [InlineData(false, false, "old")]
    [InlineData(true, true, null)]
    public void A_returning_machine_replaces_a_standby_that_is_being_filled(bool wasHome, bool isComplete, string? expected)
    {
        Leave("old", isAnnounced: false);
        if (wasHome)
        {
            FailOver(isLossless: true);
        }

        SetStandby("new", previous: wasHome ? null : "old", isComplete);
        Assert.Null(ChosenAfter(60));
        _world.AddNode("old", new NodeCapacity(4_000, 4_000));

        Assert.Equal(expected, ChosenAfter(1));
    }

    [Fact]
    public void A_standby_that_was_given_up_while_its_machine_ran_is_not_chosen_again()
    {
        SetStandby("new", previous: "old");

        Assert.Null(ChosenAfter(60));
    }

    [Theory]
    [InlineData(NodeState.Draining, false, "old")]
    [InlineData(NodeState.Maintenance, false, "old")]
    [InlineData(NodeState.Draining, true, "new")]
    [InlineData(NodeState.Decommissioning, false, "new")]
    public void A_drained_former_home_becomes_the_standby(NodeState state, bool isCordoned, string expected)
    {
        FailOver(isLossless: true);
        SetStandby(null);
        _world.SetState("old", state);
        _world.Cordon("old", isCordoned);

        Assert.Equal(expected, ChosenAfter(1));
    }

    [Theory]
    [InlineData(NodeState.Draining)]
    [InlineData(NodeState.Maintenance)]
    public void A_drained_node_keeps_its_standby_until_it_has_been_off_for_ten_minutes(NodeState state)
    {
        SetStandby("old");
        _world.SetState("old", state);
        Assert.Null(ChosenAfter(3_600));

        _world.SetState("old", state == NodeState.Draining ? NodeState.Dead : state);
        _world.Reporting.Remove("old");
        Assert.Null(ChosenAfter(598));
        Assert.Equal("new", ChosenAfter(3));
    }

    [Theory]
    [InlineData(JobState.Running, null)]
    [InlineData(JobState.Failed, "new")]
    public void A_standby_stays_on_a_cordoned_node_that_a_roll_drains(JobState state, string? expected)
    {
        SetStandby("old");
        _world.Cordon("old", true);
        var roll = RollJob.Create(["old"], run: "", reboot: true, needsApproval: false, ignored: []);
        _world.PutJob(roll.With(JobField.Text("node"), "old") with { Id = 1, State = state });
        _world.SetState("old", NodeState.Draining);

        Assert.Equal(expected, ChosenAfter(1));
    }

    private void Leave(string node, bool isAnnounced)
    {
        if (isAnnounced)
        {
            _world.ShutDown(node);
        }
        else
        {
            _world.SetState(node, NodeState.Dead);
        }
    }

    private void FailOver(bool isLossless)
    {
        var job = FailoverJob.Create(Db, machineOff: false).With(Job.From, "old").With(Job.Lossless, isLossless);
        _world.PutJob(job with { Id = 1, State = JobState.Done });
        _world.Change(Db, assignment => assignment with { HomeJob = 1 });
    }

    private void SetStandby(string? node, string? previous = null, bool isComplete = false)
    {
        var history = new DataHistory
        {
            StandbyTerm = _world.State.Nodes.Active.Max(other => other.Changed.Value),
            PreviousStandby = previous is null ? null : _world.Node(previous).Id,
            Sync = new StandbySync(Epoch: 1, Stream: 7, InSync: false),
        };
        _world.Change(Db, assignment =>
            assignment with
            {
                Standby = node is null ? null : _world.Node(node).Id,
                History = history,
            }
        );
        _world.Standbys[Db] = new StandbyCopy(isComplete ? 5_000 : 0, 0, "") { Term = history.StandbyTerm };
    }

    private string? ChosenAfter(int seconds)
    {
        _world.Advance(TimeSpan.FromSeconds(seconds));
        var plan = Planner.Plan(_world.Input);
        Assert.Empty(PlanValidator.Validate(_world.Input, plan));
        return plan.Decisions.Select(decision => _world.Input.NameOf(decision.Node)).SingleOrDefault();
    }
}

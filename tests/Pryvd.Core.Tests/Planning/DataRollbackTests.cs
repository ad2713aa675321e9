using System.Collections.Immutable;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Health;
using Pryvd.Leader;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Planning;
using Pryvd.Tests.Commands;
using Component = Pryvd.Model.Components.Component;
using JobWork = Pryvd.Model.Jobs.JobWork;

namespace Pryvd.Tests.Planning;

/// <summary>
/// Data rules 4 and 5 with the real commands, planner and jobs. The data of an instance is the list of its writes, each named
/// after the program that made it. Every step checks that the program "old" never runs on another program's writes.
/// </summary>
public sealed class DataRollbackTests
{
    private const string Old = "old";
    private static readonly InstanceId Db = new("db", 0);

    private readonly MemoryRecords _records = ComponentCommandBuilder.Cluster(3).WithLatestVersion();
    private readonly Dictionary<InstanceId, ImmutableList<string>> _data = [];
    private readonly Dictionary<InstanceId, (PreUpdateSnapshot Copy, ImmutableList<string> Data)> _preUpdateCopies = [];
    private readonly Dictionary<InstanceId, int> _oldWrites = [];
    private readonly HashSet<string> _crashing = [];
    private bool _copiesFail;
    private bool _restoresFail;
    private long _steps;

    public DataRollbackTests()
    {
        Apply(Old);
        Settle();
    }

    private ClusterState State => _records.State;

    private Component Component => State.Running.Components["db"];

    private Assignment First => _records.Assigned("db", 0);

    [Fact]
    public void A_failed_update_loses_no_write_of_the_old_version()
    {
        Apply("new");
        Until(() => _records.Assigned("db", 1) is { Wanted: true, SpecVersion: 2 });
        _crashing.Add("new");
        AssertRolledBack();
    }

    [Fact]
    public void Only_one_instance_is_stopped_at_a_time()
    {
        Apply("new");
        Until(() =>
        {
            Assert.Contains(State.Running.Assignments.All, assignment => assignment.Wanted);
            return Component.Update.Stage == UpdateStage.None;
        });
    }

    [Fact]
    public void A_rollback_by_hand_starts_the_old_version_only_on_its_own_data()
    {
        Apply("new");
        Settle();
        RollBack(withData: true);
        AssertRolledBack();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_update_of_instances_that_were_not_running_keeps_a_copy(bool isScaledToZero)
    {
        Commit(
            isScaledToZero
                ? ComponentCommandBuilder.Put(Spec(Old, count: 0))
                : ComponentCommandBuilder.Change("db", stopped: true)
        );
        Until(() => State.Running.Assignments.All.All(assignment => !isScaledToZero && !assignment.Wanted));
        Apply("new");
        Commit(ComponentCommandBuilder.Change("db", stopped: false));
        Until(() => _data[Db].Contains("new"));
        _crashing.Add("new");
        AssertRolledBack();
    }

    [Fact]
    public void An_instance_that_was_scaled_away_gets_its_old_data_when_it_returns()
    {
        Apply("new");
        Settle();
        Apply("new", count: 1);
        Until(() => State.Running.Assignments.Count == 1);
        RollBack(withData: true);
        AssertRolledBack();
    }

    [Fact]
    public void A_second_update_keeps_the_copy_from_before_the_first()
    {
        Apply("new");
        Until(() => _data[Db].Contains("new"));
        Apply("newer");
        Until(() => _data[Db].Contains("newer"));
        _crashing.Add("newer");
        AssertRolledBack();
    }

    [Theory]
    [InlineData("restart")]
    [InlineData("stop")]
    [InlineData("cancel")]
    [InlineData("apply")]
    public void No_command_during_the_rollback_lets_the_old_version_meet_newer_data(string command)
    {
        Apply("new");
        Settle();
        RollBack(withData: true);
        Step();
        switch (command)
        {
            case "restart":
                Commit(ComponentCommandBuilder.Change("db", restartAll: true));
                break;
            case "stop":
                Commit(ComponentCommandBuilder.Change("db", stopped: true));
                Step();
                Commit(ComponentCommandBuilder.Change("db", stopped: false));
                break;
            case "cancel":
                Put(new JobChange(JobRules.Cancel(State, JobRules.OpenJobOn(State, Db)!, stopNow: true)!, []));
                break;
            default:
                Commit(ComponentCommandBuilder.Put(Spec(Old, count: 2) with { Command = [Old, "--verbose"] }));
                break;
        }

        AssertRolledBack();
    }

    [Fact]
    public void An_instance_that_moves_during_the_rollback_stays_stopped_until_its_data_is_back()
    {
        Apply("new");
        Settle();
        RollBack(withData: true);
        Put(new JobChange(MoveJob.Create(Db, State.Nodes.Find(First.Standby!.Value)!.Name), []));
        Until(() => First.HomeJob > 0);
        Assert.False(First.Wanted);
        AssertRolledBack();
    }

    [Fact]
    public void A_failover_to_a_standby_from_before_the_rollback_rolls_the_data_back_again()
    {
        Apply("new");
        Settle();
        var (standbyMs, standby) = (NowMs, _data[Db]);
        RollBack(withData: true);
        AssertRolledBack();

        FailOver(standbyMs, standby);
        _oldWrites[Db] = _preUpdateCopies[Db].Data.Count;
        AssertRolledBack();
    }

    [Fact]
    public void A_failover_that_uses_up_the_pre_update_copy_makes_another_one()
    {
        Apply("new");
        Until(() => _data[Db].Contains("new"));
        var (copy, data) = _preUpdateCopies[Db];
        _preUpdateCopies.Remove(Db);
        FailOver(copy.SnapshotTimeMs, data);
        Until(() => _data[Db].Contains("new"));
        _crashing.Add("new");
        AssertRolledBack();
    }

    [Fact]
    public void An_automatic_rollback_does_not_overwrite_data_that_a_person_has_replaced()
    {
        Apply("new");
        Until(() => _data[Db].Contains("new"));
        Commit(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, JobDecision.Replace, "db", 0)));
        _crashing.Add("new");
        Until(() => Component.Update.Failed > 0);

        Assert.Empty(DataRollbackScheduler.Due(State, Input().StandbyOf, NowMs));
        Assert.True(Planner.Plan(Input()).Waits.Single(wait => wait.Instance == Db).NeedsOperator);
        Assert.Equal(UpdatePhase.Halted, UpdateProgress.From(State, Component).Phase);
    }

    [Fact]
    public void The_old_version_returns_by_itself_if_no_copy_can_be_made()
    {
        _copiesFail = true;
        Apply("new");
        Until(() => Component.Update.Failed > 0);
        AssertRolledBack();
        Assert.Empty(State.Jobs);
    }

    [Fact]
    public void A_restore_that_has_failed_once_is_repeated_within_seconds()
    {
        Apply("new");
        Settle();
        _restoresFail = true;
        RollBack(withData: true);
        Until(() => State.Jobs.Values.Any(job => job.State == JobState.Failed));
        (_restoresFail, var failedMs) = (false, NowMs);

        AssertRolledBack();
        Assert.InRange(NowMs - failedMs, 10_000, 60_000);
    }

    [Fact]
    public void A_rollback_without_data_ends_the_wait_for_the_copy()
    {
        Apply("new");
        Settle();
        RollBack(withData: true);
        Assert.True(First.Rollback.BlocksStart);
        RollBack(withData: false);
        Assert.False(First.Rollback.BlocksStart);
    }

    private void AssertRolledBack()
    {
        Until(() => Component.Spec.Command[0] == Old && IsSettled());
        Assert.Equal(2, State.Running.Assignments.Count);
        Assert.All(_data, data => Assert.Equal(Enumerable.Repeat(Old, _oldWrites[data.Key]), data.Value));
    }

    private static ComponentSpec Spec(string program, int count) =>
        ComponentCommandBuilder.Spec("db", count) with
        {
            Command = [program],
            Home = HomePolicy.Wait,
            Update = UpdatePolicy.Default with { RollsBackData = true, HealthyForMs = 3_000, DeadlineMs = 20_000 },
        };

    private void Apply(string program, int count = 2) => Commit(ComponentCommandBuilder.Put(Spec(program, count)));

    private void RollBack(bool withData)
    {
        var envelope = ComponentCommandBuilder.Put(Spec(Old, count: 2));
        envelope.PutComponent.Writes[0].Returns = true;
        envelope.PutComponent.Writes[0].DataOfVersion = withData ? 1 : 0;
        Commit(envelope);
    }

    /// <summary>Commits the decisions of a failover to a standby with this time and data.</summary>
    private void FailOver(long standbyMs, ImmutableList<string> standby)
    {
        Commit(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "stop", "db", 0)));
        Put(new JobChange(FailoverJob.Create(Db, machineOff: true), []));
        var (job, node) = (State.Jobs.Values.Last(), State.Nodes.Find(First.Standby!.Value)!);
        var move = StepInput(job).Decide(First, JobDecision.Move, "a test") with
        {
            Node = node.Id,
            NodeChanged = node.Changed,
            CopySnapshotTimeMs = standbyMs,
        };
        Put(new JobChange(job with { State = JobState.Done }, []) { Instances = [move] });
        _data[Db] = standby;
    }

    private bool IsSettled() =>
        Component.Update.Stage == UpdateStage.None
        && State.Jobs.Values.All(job => !job.IsOpen)
        && State.Running.Assignments.Count == Component.Spec.Count
        && State.Running.Assignments.All.All(item =>
            item.Standby is not null
            && item.SpecVersion == Component.Version
            && State.Running.IsHealthyAndCurrent(item)
            && NowMs - State.Running.StatusOf(item)!.SinceMs > 3_000
        );

    private void Settle() => Until(IsSettled);

    private void Until(Func<bool> condition)
    {
        for (var step = 0; !condition(); step++)
        {
            Assert.True(step < 1_000, string.Join("\n", Planner.Plan(Input()).Waits.Select(wait => wait.Reason)));
            Step();
        }
    }

    private long NowMs => Make.StartMs + (_steps * 1_000);

    /// <summary>One second: the nodes obey, the jobs advance, and the planner decides.</summary>
    private void Step()
    {
        _steps++;
        State.Running.Assignments.All.ToList().ForEach(RunNode);
        foreach (var job in State.Jobs.Values.Where(job => job.IsOpen).ToList())
        {
            if (JobRules.Next(job, StepInput(job)) is { } change)
            {
                Put(change);
            }
        }

        DataRollbackScheduler.Due(State, Input().StandbyOf, NowMs).ToList().ForEach(job => Put(new JobChange(job, [])));
        var plan = Planner.Plan(Input());
        Assert.Empty(PlanValidator.Validate(Input(), plan));
        if (!plan.IsEmpty)
        {
            Commit(
                Make.Envelope(envelope =>
                    envelope.Decide = new Decide
                    {
                        Decisions = { plan.Decisions.Select(DecisionMessages.ToProto) },
                        Steps = { plan.Steps.Select(DecisionMessages.ToProto) },
                    }
                )
            );
        }
    }

    private void RunNode(Assignment assignment)
    {
        var (instance, program) = (assignment.Instance, assignment.Spec.Command[0]);
        var data = _data.GetValueOrDefault(instance, []);
        var status = "stopped";
        if (assignment.Wanted)
        {
            Assert.True(
                program != Old || data.TrueForAll(write => write == Old),
                $"the old version of {instance} met newer data"
            );
            _data[instance] = data.Add(program);
            _oldWrites[instance] = _oldWrites.GetValueOrDefault(instance) + (program == Old ? 1 : 0);
            status = _crashing.Contains(program) ? "crash_loop" : "healthy";
        }

        Commit(ComponentCommandBuilder.Status(assignment.Node.Value, assignment, status, homeMade: true));
        if (
            !_copiesFail
            && assignment.Standby is not null
            && StandbySchedule.VersionToKeep(State, assignment, _preUpdateCopies.GetValueOrDefault(instance).Copy) is { } version
        )
        {
            _preUpdateCopies[instance] = (new PreUpdateSnapshot(version, NowMs), _data[instance]);
        }
    }

    private PlanInput Input()
    {
        var now = TimeSpan.FromSeconds(1_000 + _steps);
        var view = ClusterView.Create(TimeSpan.Zero);
        foreach (var node in State.Nodes.Active)
        {
            var standbys = State
                .Running.Assignments.All.Where(item => item.Standby == node.Id)
                .ToImmutableDictionary(
                    item => item.Instance,
                    item => new StandbyCopy(NowMs, 0, "")
                    {
                        Lineage = item.History.Lineage,
                        Term = item.History.StandbyTerm,
                        PreUpdate = _preUpdateCopies.GetValueOrDefault(item.Instance).Copy,
                    }
                );
            var homes = State
                .Running.OrphanedHomes.Values.Where(home => home.Node == node.Id)
                .Select(home => home.Instance)
                .ToList();
            var report = new NodeReport
            {
                Node = node.Id,
                Run = "1",
                Sequence = 1,
                Capacity = new NodeCapacity(8_000, 8_000),
                Score = 100,
                Applied = long.MaxValue,
                Standbys = standbys,
                Homes = new HomeList(homes.Count, homes),
            };
            view = view.Observe(report, now);
        }

        return new PlanInput
        {
            State = State,
            View = view,
            Leases = LeaseTable.Create(TimeSpan.Zero),
            Now = now,
            FreshAsOf = now,
            TimeMs = NowMs,
        };
    }

    private StepInput StepInput(Job job) =>
        new()
        {
            State = State,
            NowMs = NowMs,
            IsResponsive = _ => true,
            HasReported = _ => true,
            HasStopped = Input().IsStopped,
            StandbyOf = Input().StandbyOf,
            DestinationOf = (assignment, node) => Destinations.Choose(Input(), assignment, node),
            ResultOf = work =>
            {
                if (_restoresFail)
                {
                    return new WorkResult(work.Id, WorkState.Failed, "the daemon has restarted");
                }

                var instance = MoveJob.InstanceOf(job);
                if (work.Action == JobWork.Fetch)
                {
                    Assert.Equal(_preUpdateCopies[instance].Copy.SnapshotTimeMs, RestoreJob.SnapshotTimeOf(job));
                }
                else if (work.Action == JobWork.Put)
                {
                    _data[instance] = _preUpdateCopies[instance].Data;
                }

                return new WorkResult(work.Id, WorkState.Done, "");
            },
        };

    private void Put(JobChange change) => Commit(Make.Envelope(envelope => envelope.PutJob = JobRecords.ToProto(change)));

    private void Commit(CommandEnvelope envelope)
    {
        envelope.Version = CommandVersions.RequiredBy(envelope);
        envelope.TimeMs = NowMs;
        var reply = _records.Apply(envelope);
        Assert.True(reply.Code == ReplyCodes.Ok && reply.Refused.Count == 0, $"{reply}");
    }
}

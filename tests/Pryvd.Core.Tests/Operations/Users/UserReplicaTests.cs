using Pryv.Internal.V1;
using Pryvd.Alerts;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;
using Pryvd.Model.Users;
using Pryvd.Operations;
using Pryvd.Tests.Commands;
using static Pryvd.Tests.Operations.UserMoveWorld;
using JobWork = Pryvd.Model.Jobs.JobWork;

namespace Pryvd.Tests.Operations;

/// <summary>S4: ana lives in core/0, and has a replica in core/1.</summary>
public sealed class UserReplicaTests
{
    private readonly UserMoveWorld _world = new();

    public UserReplicaTests()
    {
        _world.Cancel();
        _world.Until(job => !job.IsOpen);
        Replicate(Target);
    }

    private ClusterState State => _world.Records.State;

    private UserReplica Replica => State.UserReplicas.All.Single();

    [Fact]
    public void A_restart_of_an_instance_keeps_the_cursor()
    {
        var origin = Origin();
        Decide("restart", Source);
        Decide("restart", Target);
        Assert.True(IsContinued(origin));
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, false)]
    public void Replaced_data_on_either_side_discards_the_cursor(int ordinal, bool isReplicaIntact)
    {
        var origin = Origin();
        var replacement = DataHistories.Replacement(State, _world.Records.Assigned("core", ordinal), "restore");
        _world.Apply(ComponentCommandBuilder.Decide(replacement));
        Assert.Equal((false, isReplicaIntact), (IsContinued(origin), Origin().Target == origin.Target));
    }

    [Theory]
    [InlineData("ana", false)]
    [InlineData("ben", true)]
    public void Only_a_restore_of_the_same_user_discards_the_cursor(string name, bool isContinued)
    {
        var origin = Origin();
        var job = UserRestoreJob.Create(UserName.Parse(name, out _)!, Source, "0123456789abcdef", isNew: false, isTest: false);
        _world.Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.ToProto(new JobChange(job, []))));
        Assert.Equal(isContinued, IsContinued(origin));
    }

    [Fact]
    public void A_job_that_was_pruned_since_the_last_pass_discards_the_cursor()
    {
        var origin = Origin();
        var later = _world.Job with { Id = origin.LastJob + 2, Kind = "drain" };
        Assert.False(origin.IsContinuedBy(State with { Jobs = State.Jobs.Add(later.Id, later) }, _world.User, Replica));
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("diary", false)]
    public void A_failed_move_to_the_instance_of_a_replica_keeps_only_a_whole_one(string part, bool isKept)
    {
        Replicate(Target, part);
        _world.Fault = (HookNames.Verify, false);
        _world.Move(Target);
        _world.Until(job => !job.IsOpen);
        Assert.Equal((Source, isKept), (_world.User.Instance, _world.HasData(Target)));
    }

    [Fact]
    public void A_move_to_the_instance_of_a_replica_puts_the_replica_in_the_previous_one_without_delay()
    {
        _world.Move(Target);
        _world.Until(job => !job.IsOpen);
        Assert.Equal((Target, Source), (_world.User.Instance, Replica.Instance));
        Assert.True(_world.Elapsed < Keep);
    }

    [Theory]
    [InlineData("", true, true)]
    [InlineData("", false, false)]
    [InlineData("diary", true, false)]
    public void Only_a_complete_replica_of_all_data_takes_over(string part, bool isComplete, bool takesOver)
    {
        Replicate(Target, part);
        var times = isComplete ? new Dictionary<string, long> { [Replica.Id] = 1 } : [];
        Assert.Null(UserPromotion.Choose(State, _world.User, to: null, times));
        Decide("stop", Source);
        Assert.Equal(takesOver, UserPromotion.Choose(State, _world.User, to: null, times) is not null);
    }

    [Fact]
    public void A_takeover_ends_without_a_change_if_the_instance_of_the_user_runs()
    {
        var job = UserTakeoverJob.Create(State, [new UserPromotion(_world.User, Target, 1)], isMachineOff: true).Single();
        Commit(new JobChange(job, []));
        _world.Until(latest => !latest.IsOpen);
        Assert.Equal((JobState.Failed, Source), (_world.Job.State, _world.User.Instance));
    }

    [Theory]
    [InlineData(false, false, JobState.Failed)]
    [InlineData(true, false, JobState.Running)]
    [InlineData(false, true, JobState.Running)]
    public void A_silent_machine_must_be_off_or_removed_before_a_takeover(bool isOff, bool isRemoved, JobState expected)
    {
        _world.Apply(isRemoved ? Make.Dismiss("n2") : Make.State("n2", "ready", "unreachable"));
        TakeOver(isOff);
        Assert.Equal((expected, expected == JobState.Failed ? Source : Target), (_world.Job.State, _world.User.Instance));
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(LongLease.Lifted, true)]
    public void Only_a_lease_that_ends_replaces_the_word_of_an_operator(long ttlMs, bool isRefused)
    {
        _world.Apply(Make.State("n2", "ready", "unreachable"));
        var source = _world.Records.Assigned("core", 0);
        var leased = source with
        {
            Spec = source.Spec with { Home = HomePolicy.Standby },
            LongLease = new LongLease(ttlMs, ttlMs, 0),
        };
        var state = State with { Running = State.Running with { Assignments = State.Running.Assignments.Put(leased) } };
        Assert.Equal(isRefused, TakeoverFence.FindError(state, Source, isMachineOff: false) is not null);
    }

    [Fact]
    public void An_unhealthy_instance_is_restarted_before_the_replica_accepts_writes()
    {
        Report("unhealthy");
        TakeOver(isMachineOff: false);
        Assert.Equal((Target, null), (_world.User.Instance, _world.Job.Work));

        Report("starting");
        RunSteps();
        Assert.Equal($"{HookNames.Thaw} {Target}", WorkText.ToText(_world.Job.Work!).Command);

        void Report(string state) =>
            _world.Apply(ComponentCommandBuilder.Status("id2", _world.Records.Assigned("core", 0), state));
    }

    [Fact]
    public void A_takeover_waits_for_an_instance_that_is_still_stopping()
    {
        Decide("stop", Source);
        TakeOver(isMachineOff: true);
        Assert.Equal((JobState.Running, Source), (_world.Job.State, _world.User.Instance));
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("diary", false)]
    public void After_a_boot_only_a_leader_knows_whether_a_replica_has_taken_over(string part, bool waits)
    {
        Replicate(Target, part);
        Assert.Equal(waits, CopyPolicy.MayHaveNewerCopy(State, _world.Records.Assigned("core", 0)));
        Assert.False(CopyPolicy.MayHaveNewerCopy(State, _world.Records.Assigned("core", 1)));
    }

    [Fact]
    public void Reads_go_to_a_replica_while_it_runs_and_else_to_the_instance_of_the_user()
    {
        Assert.Equal(Target, UserReplicaRules.ReadFrom(State, Source, "ana"));
        Decide("stop", Target);
        Assert.Equal(Source, UserReplicaRules.ReadFrom(State, Source, "ana"));
    }

    [Fact]
    public void A_route_to_the_replicas_of_users_needs_the_newest_version()
    {
        var spec = ComponentCommandBuilder.Spec("core", 2, new PortSpec("http", null)) with
        {
            Routes = [new RouteSpec("{user}.read.example", "http", ToFollowers: true)],
        };
        Assert.Empty(SpecRules.Validate(spec));
        Assert.Equal(CommandVersions.Known, CommandVersions.RequiredBy(ComponentCommandBuilder.Put(spec)));
        Assert.NotEmpty(SpecRules.Validate(spec with { Routes = [new RouteSpec("read.example", "http", ToFollowers: true)] }));
    }

    [Fact]
    public void A_replica_is_a_last_copy_only_while_the_instance_of_its_user_is_down()
    {
        Assert.Empty(UserReplicaRules.LastCopies(State, _world.User));
        Decide("stop", Source);
        Assert.Equal([Replica], UserReplicaRules.LastCopies(State, _world.User));
    }

    [Fact]
    public void A_replica_whose_instance_does_not_run_has_an_alert()
    {
        Assert.Empty(UserReplicaAlerts.Collect(State));
        Decide("stop", Target);
        Assert.Equal("instance/core/1", Assert.Single(UserReplicaAlerts.Collect(State)).Subject);
    }

    private void TakeOver(bool isMachineOff)
    {
        var job = UserTakeoverJob.Create(State, [new UserPromotion(_world.User, Target, 1)], isMachineOff).Single();
        Commit(new JobChange(job, []));
        RunSteps();
    }

    /// <summary>Runs the job until it waits. The check of the replicas succeeds, and no hook ends.</summary>
    private void RunSteps()
    {
        while (_world.Job.IsOpen && JobRules.Next(_world.Job, Input()) is { } change)
        {
            Commit(change);
        }

        StepInput Input() =>
            new()
            {
                State = State,
                IsResponsive = _ => true,
                IsFenced = assignment => JobPreemption.IsNodeDown(State, assignment.Node),
                HomeOf = (_, _) => _world.User.Instance,
                ResultOf = work => work.Action == JobWork.UserReplicaCheck ? new WorkResult(work.Id, WorkState.Done, "") : null,
            };
    }

    private void Commit(JobChange change) =>
        _world.Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.ToProto(change)));

    private UserReplicaOrigin Origin() => UserReplicaOrigin.From(State, _world.User, Replica);

    private bool IsContinued(UserReplicaOrigin origin) => origin.IsContinuedBy(State, _world.User, Replica);

    private void Decide(string action, InstanceId instance) =>
        _world.Apply(
            ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_world.Records, action, "core", instance.Ordinal))
        );

    private void Replicate(InstanceId to, string part = "") =>
        _world.Apply(
            Make.Envelope(envelope =>
                envelope.ReplicateUser = new ReplicateUser
                {
                    Component = "core",
                    Key = "ana",
                    To = to.Ordinal,
                    Part = part,
                }
            )
        );
}

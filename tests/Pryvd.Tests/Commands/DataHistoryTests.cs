using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Api;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;
using Pryvd.Model.Rows;
using Pryvd.Operations;
using JobWork = Pryvd.Model.Jobs.JobWork;

namespace Pryvd.Tests.Commands;

/// <summary>The cluster remembers the lineage and the copies of an instance's data, and jobs decide by that record.</summary>
public sealed class DataHistoryTests
{
    private const long LaterMs = Make.StartMs + 60_000;
    private static readonly InstanceId Db = new("db", 0);
    private static readonly ComponentSpec Spec = ComponentCommandBuilder.Spec("db") with { Home = HomePolicy.Standby };

    private readonly MemoryRecords _records = ComponentCommandBuilder.Cluster(4).WithLatestVersion();

    /// <summary>The home is on n1 and the standby on n2.</summary>
    public DataHistoryTests()
    {
        Apply(ComponentCommandBuilder.Put(Spec));
        Decide("place", "n1");
        Apply(ComponentCommandBuilder.Status("id1", CurrentAssignment, "healthy", homeMade: true));
        Decide("standby", "n2");
    }

    private ClusterState State => _records.State;

    private Assignment CurrentAssignment => State.Running.Assignments.Find(Db)!;

    private StandbyCopy CurrentCopy =>
        new(State.TimeMs, 0, "") { Lineage = CurrentAssignment.History.Lineage, Term = CurrentAssignment.History.StandbyTerm };

    [Fact]
    public void A_standby_from_before_a_replacement_takes_over_only_when_a_person_asks()
    {
        var before = CurrentCopy;
        Decide(JobDecision.Replace);
        Kill("n1");

        Assert.Empty(AutomaticFailovers.Due(State, _ => TimeSpan.FromHours(1), _ => before, State.TimeMs));
        Assert.Single(AutomaticFailovers.Due(State, _ => TimeSpan.FromHours(1), _ => CurrentCopy, State.TimeMs));
        Assert.Equal(JobState.Failed, JobRules.Start(AutomaticFailovers.CreateJob(CurrentAssignment), Input(before)).Job.State);
        Assert.Equal(JobState.Running, JobRules.Start(FailoverJob.Create(Db, machineOff: true), Input(before)).Job.State);
    }

    [Theory]
    [InlineData("replaced")]
    [InlineData("scaled down")]
    [InlineData("keeper dead")]
    public void A_failover_that_must_not_finish_is_taken_back(string change)
    {
        Kill("n1");
        var copy = CurrentCopy;
        var job = JobRules.Start(AutomaticFailovers.CreateJob(CurrentAssignment), Input(copy)).Job;
        Assert.Equal(("take", JobState.Running), (job.Step, job.State));
        switch (change)
        {
            case "replaced":
                Decide(JobDecision.Replace);
                break;
            case "scaled down":
                Apply(ComponentCommandBuilder.Put(Spec with { Count = 0 }));
                break;
            default:
                Kill("n2");
                break;
        }

        Assert.NotEqual(JobState.Running, JobRules.Next(job, Input(copy))!.Job.State);
    }

    [Fact]
    public void A_restore_starts_a_new_lineage_before_the_instance_starts()
    {
        var work = new JobWork
        {
            Id = "w",
            Node = CurrentAssignment.Node,
            Action = JobWork.Put,
        };
        var job = RestoreJob.Create([Db], new BackupSource("0123456789abcdef"), isTest: false) with { Step = "put", Work = work };
        var change = JobRules.Next(job, Input(null) with { ResultOf = _ => new WorkResult("w", WorkState.Done, "") })!;
        Assert.Contains(change.Instances, decision => decision.Action == JobDecision.Replace);
    }

    [Theory]
    [InlineData(WorkState.Done, true)]
    [InlineData(WorkState.Failed, false)]
    public void Undoing_a_restore_starts_a_new_lineage_if_the_data_had_been_replaced(WorkState put, bool isNewLineage)
    {
        JobChange Finish(Job job, string step, WorkState result)
        {
            var work = new JobWork
            {
                Id = "w",
                Node = CurrentAssignment.Node,
                Action = JobWork.Put,
            };
            var input = Input(null) with { ResultOf = _ => new WorkResult("w", result, "") };
            return JobRules.Next(job with { Step = step, Work = work }, input)!;
        }

        var restored = Finish(RestoreJob.Create([Db], new BackupSource("0123456789abcdef"), isTest: false), "put", put);
        var undone = Finish(restored.Job, "put-back", WorkState.Done);

        Assert.Equal(JobState.Failed, undone.Job.State);
        Assert.Equal(isNewLineage, undone.Instances.Any(decision => decision.Action == JobDecision.Replace));
    }

    [Fact]
    public void A_copy_from_an_earlier_term_of_the_same_node_is_stale()
    {
        var first = CurrentCopy;
        HandOver("n3");
        HandOver("n2");
        Assert.Equal(StandbyVerdict.Incomplete, CopyPolicy.MayStartFromStandby(State, CurrentAssignment, first, State.TimeMs));
        Assert.Equal(StandbyVerdict.Allowed, CopyPolicy.MayStartFromStandby(State, CurrentAssignment, CurrentCopy, State.TimeMs));
    }

    [Fact]
    public void A_drain_waits_until_the_successor_has_a_complete_standby()
    {
        var job = JobRules.Start(DrainJob.Create(State.Nodes.Find("n2")!), Input(null)).Job;
        Drain("n2");
        Decide("standby", "n3");
        job = JobRules.Next(job, Input(null))!.Job;
        Assert.Equal(JobState.Running, job.State);

        Decide(DecideCommand.StandbyReadyAction, "n3");
        Assert.Equal(JobState.Done, JobRules.Next(job, Input(null))!.Job.State);
    }

    [Fact]
    public void An_unfinished_handover_is_undone_and_the_instance_fails_over_to_the_drained_node()
    {
        var copy = CurrentCopy;
        Drain("n2");
        Decide("standby", "n3");
        Decide("standby", "n4");
        Kill("n1");
        Decide("standby", "n2");
        Assert.Equal(StandbyVerdict.Allowed, CopyPolicy.MayStartFromStandby(State, CurrentAssignment, copy, State.TimeMs));

        Decide("stop");
        Apply(
            Make.Envelope(envelope =>
                envelope.PutJob = JobRecords.ToProto(new JobChange(AutomaticFailovers.CreateJob(CurrentAssignment), []))
            )
        );
        var job = State.Jobs.Values.Single();
        var move = Make.Envelope(envelope => envelope.PutJob = JobRecords.ToProto(new JobChange(job, [])));
        move.PutJob.Decisions.Add(ComponentCommandBuilder.Decision(_records, JobDecision.Move, "db", 0, "n2"));
        Apply(move);
        Assert.Equal(
            (new NodeId("id2"), null, DataHistory.None),
            (CurrentAssignment.Node, CurrentAssignment.Standby, CurrentAssignment.History)
        );
    }

    [Fact]
    public void The_node_with_the_last_copy_is_neither_drained_nor_decommissioned()
    {
        LastCopyCheck.RequireDrainable(State, "n2");
        LastCopyCheck.RequireRemovable(State, "n2");

        Kill("n1");
        Assert.Equal([new LastCopy(Db, LastCopyKind.Standby)], CopyPolicy.LastCopiesOn(State, new NodeId("id2")));
        Assert.Throws<RpcException>(() => LastCopyCheck.RequireDrainable(State, "n2"));
        Assert.Throws<RpcException>(() => LastCopyCheck.RequireRemovable(State, "n2"));
        LastCopyCheck.RequireRemovable(State, "n3");
    }

    [Fact]
    public void A_home_that_has_just_stopped_answering_makes_its_standby_the_last_copy()
    {
        var standby = new DataCopy
        {
            Node = new NodeId("id2"),
            Folder = "db/0.standby",
            Role = CopyRole.Standby,
            Instance = Db,
        };
        var catalog = new CopyList([standby], [new UnlistedNode(CurrentAssignment.Node, "n1", UnlistedReason.NoAnswer)]);
        Assert.Throws<RpcException>(() => LastCopyCheck.RequireRemovable(State, "n2", catalog));
    }

    [Theory]
    [InlineData(1_000, true)]
    [InlineData(3_000, false)]
    public void A_retired_home_is_a_last_copy_unless_another_node_has_a_newer_one(long standbyMs, bool isLast)
    {
        Kill("n1");
        var retired = new DataCopy
        {
            Node = new NodeId("id3"),
            Folder = "db/0.moved-1",
            Role = CopyRole.Retired,
            Instance = Db,
            TimeMs = 2_000,
            IsComplete = true,
            HasMarker = true,
        };
        var standby = retired with
        {
            Node = new NodeId("id2"),
            Folder = "db/0.standby",
            Role = CopyRole.Standby,
            TimeMs = standbyMs,
        };
        Assert.Equal(isLast, CopyPolicy.LastCopiesOn(State, retired.Node, [retired, standby]).Count == 1);
    }

    [Fact]
    public void The_node_with_the_data_of_a_scaled_down_instance_is_not_decommissioned()
    {
        Remove();
        LastCopyCheck.RequireDrainable(State, "n1");
        Assert.Throws<RpcException>(() => LastCopyCheck.RequireRemovable(State, "n1"));
        LastCopyCheck.RequireRemovable(State, "n2");

        // A folder that has been deleted since is no reason to refuse.
        LastCopyCheck.RequireRemovable(State, "n1", new CopyList([], []));

        Kill("n1");
        Assert.Throws<RpcException>(() => LastCopyCheck.RequireRemovable(State, "n2"));
    }

    [Theory]
    [InlineData("n1")]
    [InlineData("n3")]
    public void A_removed_instance_returns_with_its_lineage_and_its_standby_and_never_starts_empty(string node)
    {
        Decide(JobDecision.Replace);
        var copy = CurrentCopy;
        Remove();
        var orphaned = State.Running.OrphanedHomes[Db];
        Assert.Equal(
            orphaned,
            OrphanedHomeRow.Read("db/0", System.Text.Encoding.UTF8.GetString(OrphanedHomeRow.Write(orphaned)))
        );

        PlaceAgain(node);
        Assert.Equal((true, new NodeId("id2")), (CurrentAssignment.HomeMade, CurrentAssignment.Standby));
        Assert.True(CopyPolicy.IsCurrent(CurrentAssignment, copy));
    }

    [Theory]
    [InlineData(Make.StartMs, true)]
    [InlineData(LaterMs + 5_000, false)]
    public void A_home_that_was_left_on_an_older_disk_is_outdated_if_its_standby_may_be_newer(long diskMs, bool isOutdated)
    {
        Apply(Make.Envelope(envelope => envelope.PassTime = new PassTime()).At(LaterMs));
        Remove();
        RecordOldDisk(diskMs);
        PlaceAgain("n1");
        Assert.Equal(!isOutdated, CopyPolicy.MayStartFromHome(CurrentAssignment, job: 0, generation: 1));
    }

    [Fact]
    public void An_older_disk_does_not_bring_replaced_data_back()
    {
        Decide("standby");
        Apply(
            ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, JobDecision.Replace, "db", 0)).At(LaterMs)
        );
        RecordOldDisk(LaterMs + 5_000);
        Assert.Equal(0, CurrentAssignment.HomeFrom);

        RecordOldDisk(Make.StartMs);
        Assert.Equal(_records.Applied.Value, CurrentAssignment.HomeFrom);
    }

    [Fact]
    public void An_older_disk_is_outdated_while_only_the_former_standby_has_a_copy()
    {
        Decide("standby", "n3");
        RecordOldDisk(Make.StartMs);
        Assert.Equal(_records.Applied.Value, CurrentAssignment.HomeFrom);
    }

    [Fact]
    public void A_newer_standby_proves_an_older_disk_once()
    {
        Assert.False(CopyPolicy.ProvesOldDisk(State, CurrentAssignment.Node, Db, homesMs: LaterMs, standbyMs: LaterMs));
        Assert.True(CopyPolicy.ProvesOldDisk(State, CurrentAssignment.Node, Db, homesMs: Make.StartMs, standbyMs: LaterMs));

        Apply(Make.Envelope(envelope => envelope.PassTime = new PassTime()).At(LaterMs));
        RecordOldDisk(Make.StartMs, standbyMs: LaterMs);
        Assert.False(CopyPolicy.ProvesOldDisk(State, CurrentAssignment.Node, Db, homesMs: Make.StartMs, standbyMs: LaterMs));

        // An operator adopts the older data.
        Decide(JobDecision.Replace);
        Apply(ComponentCommandBuilder.Status("id1", CurrentAssignment, "healthy", homeMade: true));
        Assert.Equal(0, CurrentAssignment.HomeFrom);
        Assert.False(CopyPolicy.ProvesOldDisk(State, CurrentAssignment.Node, Db, homesMs: Make.StartMs, standbyMs: LaterMs));
    }

    [Fact]
    public void A_sync_that_the_leader_did_not_know_of_still_proves_an_older_disk()
    {
        Apply(Make.Envelope(envelope => envelope.PassTime = new PassTime()).At(LaterMs));
        RecordOldDisk(Make.StartMs, standbyMs: Make.StartMs);
        Assert.Equal(0, CurrentAssignment.HomeFrom);

        Assert.True(CopyPolicy.ProvesOldDisk(State, CurrentAssignment.Node, Db, homesMs: Make.StartMs, standbyMs: LaterMs));
        RecordOldDisk(Make.StartMs, standbyMs: LaterMs);
        Assert.Equal(_records.Applied.Value, CurrentAssignment.HomeFrom);
    }

    private StepInput Input(StandbyCopy? copy) =>
        new()
        {
            State = State,
            NowMs = State.TimeMs,
            StandbyOf = _ => copy,
        };

    private void Apply(CommandEnvelope command)
    {
        var reply = _records.Apply(command);
        Assert.True(reply is { Code: "ok", Refused.Count: 0 }, reply.ToString());
    }

    private void Decide(string action, string node = "") =>
        Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, action, "db", 0, node)));

    private void HandOver(string node)
    {
        Decide("standby", node);
        Decide(DecideCommand.StandbyReadyAction, node);
    }

    private void Drain(string node) =>
        Apply(Make.Envelope(envelope => envelope.OperateNode = new OperateNode { Node = node, Action = NodeActions.Drain }));

    private void Kill(string node)
    {
        Apply(Make.State(node, "ready", "unreachable"));
        Apply(Make.State(node, "unreachable", "dead"));
    }

    private void Remove()
    {
        Apply(ComponentCommandBuilder.Put(Spec with { Count = 0 }));
        Decide("remove");
    }

    private void PlaceAgain(string node)
    {
        Apply(ComponentCommandBuilder.Put(Spec));
        Decide("place", node);
    }

    /// <summary>By default the standby node, if there is one, reports that it has no complete copy.</summary>
    private void RecordOldDisk(long diskMs, long standbyMs = 0) =>
        Apply(
            Make.Envelope(envelope =>
                envelope.RecordOldDisk = new RecordOldDisk
                {
                    NodeId = "id1",
                    DiskMs = diskMs,
                    Standbys = { ["db/0"] = standbyMs },
                }
            )
        );
}

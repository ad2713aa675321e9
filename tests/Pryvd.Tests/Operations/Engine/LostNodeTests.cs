using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Operations;

/// <summary>
/// S7, O3: a job ends when its node is removed from the cluster, so that it does not block operators from restoring the data.
/// </summary>
public sealed class LostNodeTests
{
    private readonly MemoryRecords _records = ComponentCommandBuilder.Cluster(2).WithLatestVersion();
    private readonly Dictionary<string, WorkState> _results = [];

    public LostNodeTests()
    {
        _records.Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core")));
        _records.Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "place", "core", 0, "n1")));
        _records.Apply(ComponentCommandBuilder.Status("id1", Core, "healthy", homeMade: true));
    }

    private Assignment Core => _records.Assigned("core", 0);

    private Job Job => _records.State.Jobs.Values.Last();

    [Fact]
    public void A_backup_does_not_wait_for_what_a_lost_node_was_saving()
    {
        Put(new JobChange(BackupJob.Create(_records.State, ["core/0"]), []));
        Until(job => job.Work is not null);
        _records.Apply(Make.Dismiss("n1"));
        Until(job => !job.IsOpen);
        Assert.Equal(
            (JobState.Failed, "saved 0 of 1; not saved: core/0: its node was removed from the cluster"),
            (Job.State, Job.Message)
        );
    }

    [Fact]
    public void A_completed_run_once_instance_on_a_lost_node_is_not_backed_up()
    {
        _records.Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("migrate") with { Checks = [RunOnce.Check] }));
        _records.Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "place", "migrate", 0, "n2")));
        _records.Apply(
            ComponentCommandBuilder.Status(
                "id2",
                _records.Assigned("migrate", 0),
                "stopped",
                StatusReason.Done.Sentence(),
                homeMade: true
            )
        );
        Assert.Equal(["cluster", "core/0", "migrate/0"], BackupJob.Everything(_records.State));

        _records.Apply(Make.Dismiss("n2"));
        Assert.Equal(["cluster", "core/0"], BackupJob.Everything(_records.State));
    }

    [Fact]
    public void A_move_whose_target_is_lost_at_its_last_step_ends_and_names_the_newest_copy()
    {
        Move();
        _records.Apply(Make.Dismiss("n2"));
        Until(job => !job.IsOpen);
        Assert.Equal(JobState.Failed, Job.State);
        Assert.Contains("'pryvd component adopt core/0 --from n1:homes/core/0.moved-1'", Job.Message, StringComparison.Ordinal);
        var shown = Pryvd.Api.ComponentMessages.ToProto(_records.State, Core);
        Assert.True(shown.NewerData);
    }

    /// <summary>The copy is retained for a day, or longer if its node reports so. A later backup supersedes it.</summary>
    [Fact]
    public void An_old_copy_is_named_for_as_long_as_it_is_retained()
    {
        Move();
        Assert.NotEqual("", LostHome.PreviousCopyAdvice(_records.State, Core));
        var later = _records.State with { TimeMs = _records.State.TimeMs + LostHome.DefaultRetentionMs };
        Assert.Equal("", LostHome.PreviousCopyAdvice(later, Core));

        var warnings = NodeWarnings.From([new NodeWarning(NodeWarningKind.DataLeftBehind, "core/0.moved-1")]);
        later = later with { Nodes = later.Nodes.Put(later.Nodes.FindActive("n1")! with { Warnings = warnings }) };
        Assert.NotEqual("", LostHome.PreviousCopyAdvice(later, Core));
        Assert.Equal(
            "",
            LostHome.PreviousCopyAdvice(later with { Backups = later.Backups.SetItem("core/0", later.TimeMs) }, Core)
        );
    }

    [Fact]
    public void A_job_that_waits_for_an_operator_fails_when_its_node_is_lost()
    {
        Put(new JobChange(RestoreJob.Create([Core.Instance], new BackupSource("0123456789abcdef"), isTest: false), []));
        Until(job => job.Step == "put");
        _results[JobWork.Put] = WorkState.Failed;
        Until(job => job.State == JobState.Halted);
        Step();
        Assert.Equal(JobState.Halted, Job.State);

        _records.Apply(Make.Dismiss("n1"));
        Step();
        Assert.Equal(JobState.Failed, Job.State);
    }

    /// <summary>The new home has the user's latest writes, but they can no longer be read.</summary>
    [Fact]
    public void What_a_user_had_before_a_move_is_not_deleted_when_the_new_home_is_lost()
    {
        var world = new UserMoveWorld();
        world.Until(job => job.Step == UserMoveJob.RetentionStep);
        world.Apply(Make.Dismiss("n3"));
        world.Until(job => !job.IsOpen);
        Assert.Equal(
            (
                JobState.Failed,
                "the node of core/1 was lost after ana moved there. core/0 keeps its old copy of the user's data, which will not be deleted"
            ),
            (world.Job.State, world.Job.Message)
        );
    }

    /// <summary>Runs a move up to its last step.</summary>
    private void Move()
    {
        Put(new JobChange(MoveJob.Create(Core.Instance, "n2"), []));
        Until(job => job.Step == "start");
        Assert.Equal((new NodeId("id2"), Job.Id), (Core.Node, Core.HomeJob));
    }

    private void Until(Func<Job, bool> condition)
    {
        for (var steps = 0; !condition(Job); steps++)
        {
            Assert.True(steps < 50, $"{Job}");
            Step();
        }
    }

    private void Step()
    {
        var input = new StepInput
        {
            State = _records.State,
            Waited = TimeSpan.FromSeconds(4),
            Leader = new("id2"),
            IsResponsive = node => _records.State.Nodes.Find(node) is { IsRemoved: false },
            HasStopped = assignment => !assignment.Wanted,
            DestinationOf = (_, node) =>
                new Destination(_records.State.Nodes.Find(node!.Value), new SortedDictionary<string, int>(), ""),
            ResultOf = work =>
                work.Action == JobWork.Save
                    ? null
                    : new WorkResult(work.Id, _results.GetValueOrDefault(work.Action, WorkState.Done), "a test"),
        };
        if (JobRules.Next(Job, input) is { } change)
        {
            Put(change);
        }
    }

    private void Put(JobChange change)
    {
        var reply = _records.Apply(
            Make.Envelope(envelope => (envelope.Version, envelope.PutJob) = (2, JobRecords.ToProto(change)))
        );
        Assert.True(reply.Code == ReplyCodes.Ok && reply.Refused.Count == 0, $"{reply}");
    }
}

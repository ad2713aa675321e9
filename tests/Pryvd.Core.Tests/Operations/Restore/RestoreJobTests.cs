using Pryvd.Commands;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Operations;

/// <summary>S5: an instance keeps restored data only if its checks pass with that data.</summary>
public sealed class RestoreJobTests
{
    private readonly MemoryRecords _records = ComponentCommandBuilder.Cluster(1).WithLatestVersion();
    private readonly List<string> _done = [];

    /// <summary>Whether the node becomes unreachable when the instance starts.</summary>
    private bool _isUnreachable;

    /// <summary>A container's hook can see the data only while the container runs.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_container_checks_the_data_when_it_has_started_with_it(bool isGood)
    {
        var hooks = new Dictionary<string, HookSpec> { [HookNames.CheckRestore] = new(["check"], 1_000) };
        var spec = ComponentCommandBuilder.Spec("db") with
        {
            Driver = Driver.Container,
            Image = new ImageSpec("db:1", $"sha256:{new string('a', 64)}", ["/data"]),
            Artifact = new ArtifactRef(new string('b', 64), 1, ArtifactFormat.Image, "db.tar"),
            Hooks = hooks,
        };
        Restore(spec, isGood);

        Assert.Equal(isGood ? JobState.Done : JobState.Failed, Job.State);
        Assert.Equal(isGood ? ["fetch", "put", "hook check_restore"] : ["fetch", "put", "hook check_restore", "put back"], _done);
        Assert.True(
            isGood
                || Job.Message.Contains(
                    "has its previous data again: the hook check_restore on n1 failed: it is empty",
                    StringComparison.Ordinal
                ),
            Job.Message
        );
    }

    /// <summary>The node thaws restored data before it reports the instance as healthy.</summary>
    [Fact]
    public void The_job_does_not_thaw_the_data_a_second_time()
    {
        var hooks = new Dictionary<string, HookSpec>
        {
            [HookNames.Freeze] = new(["freeze"], 1_000),
            [HookNames.Thaw] = new(["thaw"], 1_000),
        };
        Restore(ComponentCommandBuilder.Spec("db") with { Hooks = hooks }, isGood: true);
        Assert.Equal(["fetch", "put"], _done);
        Assert.Equal(JobState.Done, Job.State);
    }

    /// <summary>The instance may be serving on the unreachable node, and a rollback would lose those writes.</summary>
    [Fact]
    public void Nothing_is_rolled_back_while_the_node_is_unreachable_and_the_timeout_restarts_afterwards()
    {
        StartRestore(ComponentCommandBuilder.Spec("db"));
        _isUnreachable = true;
        for (var steps = 0; steps < 20; steps++)
        {
            Step(isGood: true);
        }

        Assert.True(
            Job.IsOpen
                && Job.Message.Contains(
                    "n1, where db/0 is starting with the restored data, does not answer",
                    StringComparison.Ordinal
                ),
            Job.Message
        );
        var cutOff = Job.Changed;
        _isUnreachable = false;
        Step(isGood: true);
        Assert.NotEqual(cutOff, Job.Changed);
        Apply(ComponentCommandBuilder.Status("id1", _records.Assigned("db", 0), "healthy"));
        Finish(isGood: true);
        Assert.Equal(JobState.Done, Job.State);
        Assert.Equal(["fetch", "put"], _done);
    }

    /// <summary>
    /// The instance may have moved to a node whose copy is from before an earlier update and lacks hours of writes.
    /// </summary>
    [Fact]
    public void S8_the_copy_from_before_an_update_is_the_newest_one_that_its_nodes_have()
    {
        StartRestore(ComponentCommandBuilder.Spec("db"));
        var job = RestoreJob.Create([new("db", 0)], new PreUpdateSource(), isTest: false) with
        {
            Id = 9,
            State = JobState.Running,
        };
        var state = _records.State with
        {
            Running = _records.State.Running with
            {
                Assignments = _records.State.Running.Assignments.Put(_records.Assigned("db", 0) with { Standby = new("id2") }),
            },
        };
        Assert.Null(Next(isReachable: false)!.Job.Work);
        Assert.Equal(7, RestoreJob.SnapshotTimeOf(Next(isReachable: true)!.Job));

        JobChange? Next(bool isReachable) =>
            JobRules.Next(
                job,
                new StepInput
                {
                    State = state,
                    IsResponsive = node => isReachable || node.Value != "id2",
                    StandbyOf = _ => new StandbyCopy(8, 0, "") { PreUpdate = new PreUpdateSnapshot(3, 7) },
                }
            );
    }

    private void Restore(ComponentSpec spec, bool isGood)
    {
        StartRestore(spec);
        Finish(isGood);
    }

    private void StartRestore(ComponentSpec spec)
    {
        Apply(ComponentCommandBuilder.Put(spec));
        Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "place", "db", 0, "n1")));
        Apply(
            Make.Envelope(envelope =>
                envelope.PutJob = JobRecords.ToProto(
                    new JobChange(RestoreJob.Create([new("db", 0)], new BackupSource("0123456789abcdef"), isTest: false), [])
                )
            )
        );
    }

    private void Finish(bool isGood)
    {
        for (var steps = 0; Job.IsOpen; steps++)
        {
            Assert.True(steps < 100, $"{Job}");
            Step(isGood);
        }
    }

    private Job Job => _records.State.Jobs.Values.Last();

    /// <summary>
    /// Runs one round: the leader steps the job, the node does its work, and the planner starts the instance unless a job has
    /// locked it.
    /// </summary>
    private void Step(bool isGood)
    {
        var assignment = _records.Assigned("db", 0);
        if (!assignment.Wanted && JobRules.LockedInstances(_records.State).Count == 0)
        {
            Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "start", "db", 0)));
            Apply(ComponentCommandBuilder.Status("id1", _records.Assigned("db", 0), _isUnreachable ? "starting" : "healthy"));
        }

        var isCutOff = _isUnreachable && Job.Step == "start";
        var input = new StepInput
        {
            Waited = TimeSpan.FromSeconds(isCutOff ? 600 : 4),
            State = _records.State,
            IsResponsive = _ => !isCutOff,
            HasReported = _ => true,
            HasStopped = copy => !copy.Wanted,
            ResultOf = work => Do(work, isGood),
        };
        if (JobRules.Next(Job, input) is { } change)
        {
            Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.ToProto(change)));
        }
    }

    private WorkResult Do(JobWork work, bool isGood)
    {
        var name = work.Action;
        if (RestoreTasks.Find(work)?.Action == RestoreAction.PutBack)
        {
            name = "put back";
        }
        else if (work.Action == JobWork.Hook)
        {
            name = $"{work.Action} {RestoreWords.Describe(work)}";
        }

        if (!_done.Contains(name))
        {
            _done.Add(name);
        }

        return work.Action == JobWork.Hook && !isGood
            ? new WorkResult(work.Id, WorkState.Failed, "it is empty")
            : new WorkResult(work.Id, WorkState.Done, "");
    }

    private void Apply(Pryv.Internal.V1.CommandEnvelope envelope)
    {
        envelope.Version = 2;
        var reply = _records.Apply(envelope);
        Assert.True(reply.Code == ReplyCodes.Ok && reply.Refused.Count == 0, $"{reply}");
    }
}

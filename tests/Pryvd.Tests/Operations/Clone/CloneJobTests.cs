using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Tests.Commands;
using Job = Pryvd.Model.Jobs.Job;

namespace Pryvd.Tests.Operations;

/// <summary>A clone never starts without its data, and a job that does not finish leaves no clone behind.</summary>
public sealed class CloneJobTests
{
    private const int MaxSteps = 100;

    private readonly MemoryRecords _records = ComponentCommandBuilder.Cluster(2).WithLatestVersion();
    private readonly List<string> _work = [];
    private readonly HashSet<string> _begun = [];
    private string _cloneState = "healthy";

    public CloneJobTests()
    {
        Apply(ComponentCommandBuilder.Put(Shop));
        Decide("place", "shop", 0, "n1");
        Decide("place", "shop", 1, "n2");
    }

    private static ComponentSpec Shop => ComponentCommandBuilder.Spec("shop", count: 2);

    private Job Job => _records.State.Jobs.Values.Last();

    private ComponentTables Running => _records.State.Running;

    [Fact]
    public void Each_instance_gets_the_data_of_its_original_before_it_starts()
    {
        Start(next: null);
        Finish();

        Assert.Equal(JobState.Done, Job.State);
        Assert.Equal(
            [
                "id1 snapshot shop/0",
                "id2 fetch test/0 copy:id1:0a",
                "id2 put restored test/0",
                "id2 snapshot shop/1",
                "id2 fetch test/1 copy:id2:0a",
                "id2 put restored test/1",
            ],
            _work
        );
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_job_that_is_cancelled_at_any_step_purges_its_clone_and_leaves_the_original(bool isRehearsal)
    {
        var original = Running.Components["shop"];
        for (var steps = 0; ; steps++)
        {
            Start(isRehearsal ? Shop with { Command = ["/bin/sleep", "2000"] } : null);
            for (var done = 0; done < steps && Job.IsOpen; done++)
            {
                Step();
            }

            if (!Job.IsOpen)
            {
                Assert.InRange(steps, 8, MaxSteps);
                Assert.Equal(JobState.Done, Job.State);
                Assert.Equal(isRehearsal ? 1 : 2, Running.Components.Count);
                return;
            }

            Put(new JobChange(JobRules.Cancel(_records.State, Job, stopNow: false)!, []));
            Finish();
            Assert.Equal(JobState.Cancelled, Job.State);
            Assert.Same(original, Assert.Single(Running.Components.Values));
            Assert.Equal(DataRetention.Purged, Assert.Single(Running.Deleted.Values).DataRetention);
        }
    }

    [Theory]
    [InlineData("snapshot shop/1")]
    [InlineData("fetch test/0")]
    [InlineData("put restored test/1")]
    public void A_failed_copy_purges_the_clone(string failing)
    {
        Start(next: null);
        Finish(failing);

        Assert.Equal(JobState.Failed, Job.State);
        Assert.Contains("the disk is full", Job.Message, StringComparison.Ordinal);
        Assert.Equal(["shop"], Running.Components.Keys);
    }

    [Fact]
    public void A_clone_cannot_take_the_name_of_a_deleted_component_that_still_has_data()
    {
        Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("test")));
        Apply(ComponentCommandBuilder.Delete("test"));

        var reply = _records.Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.ToProto(Request(next: null))));

        Assert.Equal(ReplyCodes.Conflict, reply.Code);
        Assert.Empty(_records.State.Jobs);
    }

    [Fact]
    public void A_clone_is_placed_where_the_data_of_its_original_must_stay()
    {
        Apply(ComponentCommandBuilder.Put(Shop with { StaysIn = "node" }));
        Decide("update", "shop", 0);
        Start(next: null);

        var places = Enumerable
            .Range(0, 2)
            .Select(ordinal =>
                DataResidency.SpecOf(_records.State, new InstanceId("test", ordinal), Running.Components["test"].Spec)
            )
            .Select(spec => Assert.Single(Assert.Single(spec.Constraints).Values));

        Assert.Equal(["n1", "n2"], places);
    }

    [Fact]
    public void A_restore_test_that_cannot_be_isolated_is_skipped_without_a_clone()
    {
        Put(RestoreTestJob.Create(_records.State, Shop, isRoot: false));
        Finish();

        Assert.NotEmpty(Job.Get(RestoreTestJob.Skipped));
        Assert.Empty(_work);
        Assert.Equal([TestedRestores.AttemptKeyOf("shop")], _records.State.Backups.Keys);
    }

    [Fact]
    public void A_restore_test_leaves_alone_a_clone_that_has_its_name()
    {
        Put(
            CloneJob.Create(
                Shop,
                Clones.SpecOf(Shop, "shop-restore-test", isIsolated: true),
                [new BackupSource("0a"), new BackupSource("0b")]
            )
        );
        Finish();

        Put(RestoreTestJob.Create(_records.State, Shop, isRoot: true));
        Finish();

        Assert.NotEmpty(Job.Get(RestoreTestJob.Skipped));
        Assert.False(Running.Components["shop-restore-test"].Deleting);
    }

    [Fact]
    public void A_restore_test_that_cannot_fetch_a_backup_records_the_failure_and_purges_its_clone()
    {
        Put(RestoreTestJob.Create(_records.State, Shop, isRoot: true));
        Finish("fetch shop-restore-test/1 newest");

        Assert.Equal(JobState.Failed, Job.State);
        Assert.Contains(TestedRestores.FailureKeyOf("shop"), _records.State.Backups.Keys);
        Assert.Equal(["shop"], Running.Components.Keys);
    }

    [Theory]
    [InlineData("devices", "/dev/ttyUSB0", JobState.Done)]
    [InlineData("privileged", "true", JobState.Done)]
    [InlineData("hostname", "shop", JobState.Failed)]
    public void A_restore_test_checks_only_the_data_if_the_clone_may_need_a_device(string setting, string value, JobState result)
    {
        var digits = new string('0', 64);
        var images = new Dictionary<string, Pryvd.Specs.ArtifactInfo> { ["app"] = new(digits, 0, $"sha256:{digits}") };
        var text =
            $"component: shop\ncount: 2\nimage: app\ncontainer: {{ {setting}: {(setting == "devices" ? $"[{value}]" : value)} }}";
        var original = Assert.Single(Pryvd.Specs.SpecFiles.Read([new Pryvd.Specs.SpecFile("shop.yaml", text, images)]).Specs);
        _cloneState = "crash_loop";

        Put(RestoreTestJob.Create(_records.State, original, isRoot: true));
        Assert.Equal(result == JobState.Failed, Running.Components["shop-restore-test"].Spec.Container.ContainsKey(setting));
        Finish();

        Assert.Equal(result, Job.State);
        Assert.Equal(result == JobState.Done, Job.Message.Contains("only its data was checked", StringComparison.Ordinal));
    }

    private JobChange Request(ComponentSpec? next) =>
        CloneRequest
            .Parse(_records.State, new CreateCloneRequest { Component = "shop", Name = "test" }, next is null ? [] : [next])
            .ToJob(isIsolated: true);

    private void Start(ComponentSpec? next) => Put(Request(next));

    private void Finish(string? failing = null)
    {
        for (var steps = 0; Job.IsOpen; steps++)
        {
            Assert.True(steps < MaxSteps, $"{Job}");
            Step(failing);
        }
    }

    private void Step(string? failing = null)
    {
        if (Running.Components.Values.FirstOrDefault(component => component.Spec.Cloned is not null) is { } clone)
        {
            Converge(clone.Name);
        }

        var input = new StepInput
        {
            State = _records.State,
            HasReported = _ => true,
            ResultOf = work => Do(work, failing),
        };
        if (JobRules.Next(Job, input) is { } change)
        {
            Put(change);
        }
    }

    /// <summary>Acts as the planner and the nodes.</summary>
    private void Converge(string name)
    {
        var clone = Running.Components[name];
        foreach (var instance in clone.Spec.Instances())
        {
            var assignment = Running.Assignments.Find(instance);
            var action = assignment switch
            {
                null => clone.Deleting ? null : "place",
                _ when clone.Deleting => "remove",
                { Wanted: false, AwaitsCloneData: false } => "start",
                _ => assignment.SpecVersion == clone.Version ? null : "update",
            };
            if (action is not null)
            {
                Decide(action, name, instance.Ordinal, action == "place" ? "n2" : "");
            }

            if (action is not null && Running.Assignments.Find(instance) is { Wanted: true } started)
            {
                Assert.Contains($"id2 put restored {instance}", _work);
                Apply(ComponentCommandBuilder.Status("id2", started, _cloneState));
            }
        }

        if (clone is { Deleting: false, Update.Stage: not UpdateStage.None })
        {
            var finish = new Pryv.Internal.V1.UpdateStep
            {
                Component = name,
                ComponentVersion = clone.Version,
                Action = "finish",
            };
            Apply(Make.Envelope(envelope => envelope.Decide = new Pryv.Internal.V1.Decide { Steps = { finish } }));
        }
    }

    private WorkResult Do(JobWork work, string? failing)
    {
        var text = $"{work.Node.Value} {work.Action} {RestoreWords.Describe(work)}";
        if (_begun.Add(work.Id))
        {
            _work.Add(text);
        }

        return failing is not null && text.Contains(failing, StringComparison.Ordinal)
            ? new WorkResult(work.Id, WorkState.Failed, "the disk is full")
            : new WorkResult(work.Id, WorkState.Done, work.Action == JobWork.Snapshot ? "0a" : "");
    }

    private void Decide(string action, string component, int ordinal, string node = "") =>
        Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, action, component, ordinal, node)));

    private void Put(JobChange change) => Apply(Make.Envelope(envelope => envelope.PutJob = JobRecords.ToProto(change)));

    private void Apply(Pryv.Internal.V1.CommandEnvelope envelope)
    {
        envelope.Version = CommandVersions.Known;
        var reply = _records.Apply(envelope);
        Assert.True(reply.Code == ReplyCodes.Ok && reply.Refused.Count == 0, $"{reply}");
    }
}

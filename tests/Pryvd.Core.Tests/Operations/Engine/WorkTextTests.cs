using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Rows;
using Pryvd.Operations;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Operations;

/// <summary>The texts here are those that release 0.10 reads and writes.</summary>
public sealed class WorkTextTests
{
    private static readonly InstanceId Core = new("core", 0);

    private static readonly Dictionary<string, WorkArguments> Tasks = new()
    {
        ["hook freeze"] = new() { Hook = "freeze" },
        ["user-hook thaw core/0"] = new() { Hook = "thaw", Instances = [Core] },
        ["save core/0"] = new() { BackupSubject = "core/0" },
        ["user-save user/core/ana"] = new() { BackupSubject = "user/core/ana" },
        ["snapshot core/0"] = new() { Instances = [Core] },
        ["user-remains core/0 shop.db/0.1"] = new() { Instances = [Core, new("shop.db", 0, 1)] },
        ["visit https://a/ https://b/"] = new() { Urls = ["https://a/", "https://b/"] },
        ["pull nginx:1"] = new() { Image = "nginx:1" },
        ["copy "] = new(),
        ["copy last"] = new() { Mode = WorkMode.FinalPass },
        ["patch drained"] = new() { Mode = WorkMode.OnDrainedNode },
        ["reboot after-turn"] = new() { Mode = WorkMode.AfterTurn },
        ["inspect after-failure"] = new() { Mode = WorkMode.AfterFailure },
    };

    public static TheoryData<string> Texts => [.. Tasks.Keys];

    [Theory]
    [MemberData(nameof(Texts))]
    public void A_task_means_the_same_as_text_and_as_arguments(string text)
    {
        var words = text.Split(' ', 2);
        var old = new JobWork
        {
            Id = "1-7",
            Node = new NodeId("id1"),
            Action = words[0],
            Command = words[1],
        };
        var typed = old with { Command = "", Arguments = Tasks[text] };

        Assert.Equal(Tasks[text], old.Arguments);
        Assert.Equal(old, WorkText.ToText(typed));
        Assert.Equal((old, typed), (Stored(old), Stored(typed)));
    }

    [Theory]
    [InlineData(JobWork.Take, "5 7 receipts", """{ "promotion": { "timeMs": "5", "stream": "7", "hasReceipts": true } }""")]
    [InlineData(JobWork.Take, "5 0 7", """{ "promotion": { "timeMs": "5", "setAsideStream": "7" } }""")]
    [InlineData(JobWork.Pull, "a:1,id,hash,9", """{ "image": { "name": "a:1", "id": "id", "sha256": "hash", "size": "9" } }""")]
    [InlineData(JobWork.Copy, "swap", """{ "swapsRoles": true }""")]
    [InlineData(JobWork.Copy, "0", """{ "lastPassMs": "0" }""")]
    [InlineData(JobWork.Copy, "", "{ }")]
    [InlineData(JobWork.Snapshot, "0a", """{ "snapshot": "0a" }""")]
    [InlineData(JobWork.UserCopy, "row 7", """{ "cursor": "row 7" }""")]
    [InlineData(JobWork.Patch, "a/0 b/1", """{ "outdatedInstances": [ "a/0", "b/1" ] }""")]
    public void An_output_means_the_same_as_text(string action, string text, string json)
    {
        var output = Pryv.Internal.V1.WorkOutput.Parser.ParseJson(json);

        Assert.Equal((output, text), (WorkText.ReadOutput(action, text), WorkText.Write(output)));
    }

    [Theory]
    [InlineData(
        JobWork.UserForget,
        "2\n9 3 backups",
        """{ "deletedBackups": 2, "remaining": [{ "untilMs": "9", "description": "3 backups" }] }"""
    )]
    [InlineData(
        JobWork.UserRemains,
        "0 a log\n+a standby",
        """{ "deleted": ["a standby"], "remaining": [{ "description": "a log" }] }"""
    )]
    [InlineData(JobWork.UserRemains, "", "{ }")]
    public void An_erasure_means_the_same_as_text(string action, string text, string json)
    {
        var report = Pryv.Internal.V1.ErasureReport.Parser.ParseJson(json);

        Assert.Equal((report, text), (WorkText.ReadOutput(action, text).Erasure, ErasureText.WritePage(action, report, "")));
    }

    [Theory]
    [InlineData(FeatureVersions.TypedWork - 1, "cluster")]
    [InlineData(FeatureVersions.TypedWork, "")]
    public void A_job_gives_text_only_while_the_cluster_may_have_older_nodes(uint version, string command)
    {
        var records = ComponentCommandBuilder.Cluster();
        var state = records.State with { Cluster = records.State.Cluster! with { ClusterVersion = version } };
        var input = new StepInput
        {
            State = state,
            Leader = new NodeId("id1"),
            IsResponsive = _ => true,
        };

        var change = JobRules.Next(
            BackupJob.Create(state, [BackupJob.Cluster]) with
            {
                Id = 1,
                State = JobState.Running,
            },
            input
        )!;

        Assert.Equal((command, BackupJob.Cluster), (change.Job.Work!.Command, change.Job.Work.Arguments.BackupSubject));
        Assert.Equal(command.Length > 0, JobRecords.ToProto(change).Job.Work.Arguments is null);
    }

    /// <summary>Passes a task through a command and a row.</summary>
    private static JobWork? Stored(JobWork work)
    {
        var job = FailoverJob.Create(Core, machineOff: false) with { Work = work, Actor = new Actor("n1", 0, 0) };
        var applied = JobRecords.Read(job, JobRecords.ToProto(new JobChange(job, [])).Job, newWork: "");
        return JobRow.Read("1", System.Text.Encoding.UTF8.GetString(JobRow.Write(applied))).Work;
    }
}

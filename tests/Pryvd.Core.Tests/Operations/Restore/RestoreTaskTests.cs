using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Operations;

public sealed class RestoreTaskTests
{
    /// <summary>M13: the words are those that a job of 0.9 has stored.</summary>
    [Theory]
    [InlineData(JobWork.Fetch, "db/0 0123abcd", RestoreAction.FetchBackup)]
    [InlineData(JobWork.Fetch, "db/0 12345678", RestoreAction.FetchBackup)]
    [InlineData(JobWork.Fetch, "db/0.1 copy:id2:0a", RestoreAction.FetchCopy)]
    [InlineData(JobWork.Fetch, "db/0 1700 kept", RestoreAction.FetchPreUpdate)]
    [InlineData(JobWork.Put, "restored db/0", RestoreAction.Put)]
    [InlineData(JobWork.Put, "merged db/0", RestoreAction.Merge)]
    [InlineData(JobWork.Put, "empty db/0.1", RestoreAction.Empty)]
    [InlineData(JobWork.Put, "back db/0", RestoreAction.PutBack)]
    public void A_task_that_was_stored_as_words_is_read_and_stored_again_with_its_type(
        string kind,
        string words,
        RestoreAction action
    )
    {
        var old = new JobWork
        {
            Node = new NodeId("id1"),
            Action = kind,
            Command = words,
        };
        var task = RestoreTasks.Find(old)!;
        Assert.Equal(action, task.Action);

        var records = ComponentCommandBuilder.Cluster().WithLatestVersion();
        var job = RestoreJob.Create([new InstanceId("db", 0)], new BackupSource("0123abcd"), isTest: false) with
        {
            Work = RestoreTasks.WorkOf(old.Node, task),
        };
        var put = Make.Envelope(envelope => envelope.PutJob = Pryvd.Commands.JobRecords.ToProto(new JobChange(job, [])));
        Assert.Equal("ok", records.Apply(put).Code);

        var stored = records.State.Jobs.Values.Single();
        Assert.Equal(("", task), (stored.Work!.Command, stored.Work.Restore));
        Assert.Equal(
            stored.Work,
            Pryvd.Model.Rows.JobRow.Read("1", System.Text.Encoding.UTF8.GetString(Pryvd.Model.Rows.JobRow.Write(stored))).Work
        );
    }

    [Fact]
    public void Only_work_that_was_given_as_words_has_the_previous_copy_in_its_text()
    {
        var old = new JobWork
        {
            Node = new NodeId("id1"),
            Action = JobWork.Put,
            Command = "restored db/0",
        };
        var typed = old with { Command = "", Restore = RestoreTasks.Find(old) };
        var result = new WorkResult("1", WorkState.Done, RestoreTaskText.WriteResult(old, "0a", "a notice"));

        Assert.Equal("previous=0a a notice", result.Detail);
        Assert.Equal(result with { Copy = "0a", Detail = "a notice" }, RestoreTaskText.ReadResult(old, result));
        Assert.Equal("a notice", RestoreTaskText.WriteResult(typed, "0a", "a notice"));
        Assert.Equal(result, RestoreTaskText.ReadResult(typed, result));
    }
}

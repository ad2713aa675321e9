using Pryvd.Model.Jobs;
using Pryvd.Operations;

namespace Pryvd.Tests.Operations;

/// <summary>Describes a node's work in a few words, for comparing the steps of a job.</summary>
public static class RestoreWords
{
    public static string Describe(JobWork work) =>
        RestoreTasks.Find(work) switch
        {
            null => WorkText.ToText(work).Command,
            { Action: RestoreAction.FetchBackup } task => $"{task.Instance} {task.Copy}",
            { Action: RestoreAction.FetchCopy } task => $"{task.Instance} copy:{task.Node!.Value.Value}:{task.Copy}",
            { Action: RestoreAction.FetchPreUpdate } task => $"{task.Instance} {task.SnapshotTimeMs} {DataSource.PreUpdateId}",
            { Action: RestoreAction.Put } task => $"restored {task.Instance}",
            { Action: RestoreAction.Merge } task => $"merged {task.Instance}",
            { Action: RestoreAction.Empty } task => $"empty {task.Instance}",
            var task => $"back {task.Instance}",
        };
}

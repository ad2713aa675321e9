using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>Creates and reads the work that restores and clones give to nodes.</summary>
public static class RestoreTasks
{
    /// <param name="source">The id of a backup, a <see cref="CopySource"/> or <see cref="RestoreJob.PreUpdate"/>, as a job stores it.</param>
    public static RestoreTask Fetch(InstanceId instance, string source, long snapshotTimeMs = 0) =>
        CopySource.Parse(source) switch
        {
            { } copy => new(instance, RestoreAction.FetchCopy) { Copy = copy.Id, Node = copy.Node },
            _ when source == RestoreJob.PreUpdate => new(instance, RestoreAction.FetchPreUpdate)
            {
                SnapshotTimeMs = snapshotTimeMs,
            },
            _ => new(instance, RestoreAction.FetchBackup) { Copy = source },
        };

    public static JobWork WorkOf(NodeId node, RestoreTask task) =>
        new()
        {
            Node = node,
            Action = task.IsFetch ? JobWork.Fetch : JobWork.Put,
            Restore = task,
        };

    /// <summary>Returns null if the work is of another kind.</summary>
    public static RestoreTask? Find(JobWork? work) => work is null ? null : work.Restore ?? RestoreTaskText.Read(work);
}

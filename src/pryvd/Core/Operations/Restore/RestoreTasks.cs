using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>Creates and reads the work that restores and clones give to nodes.</summary>
public static class RestoreTasks
{
    public static RestoreTask Fetch(InstanceId instance, DataSource source, long snapshotTimeMs = 0) =>
        source switch
        {
            CopySource copy => new(instance, RestoreAction.FetchCopy) { Copy = copy.Id, Node = copy.Node },
            PreUpdateSource => new(instance, RestoreAction.FetchPreUpdate) { SnapshotTimeMs = snapshotTimeMs },
            BackupSource backup => new(instance, RestoreAction.FetchBackup) { Copy = backup.Id },
            _ => throw new ArgumentException("Live data is fetched through a snapshot.", nameof(source)),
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

using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// A task is a part that runs once. Its end is recorded beside its results: in the instance's data folder, or in the cluster if all
/// data is in databases with replicas. Without any data, the task runs again on each node.
/// </summary>
internal static class FinishedTasks
{
    public static bool IsRecordedInData(Assignment part) => IsTask(part) && part.Spec.KeepsData;

    public static bool IsRecordedInCluster(Assignment part) =>
        IsTask(part)
        && part is { Spec: { KeepsData: false, Folders.Count: 0 }, Parent.Spec: { HasDatabases: true } project }
        && project.Parts.All(other => other.IsCache || other.Folders.Count == 0);

    /// <summary>Whether a record decides if the task runs, because it has neither run here nor been asked to.</summary>
    public static bool IsUnknown(InstanceRuntime task) =>
        task.RunToRestart is null && (task.LastEnd is not { } last || !task.BelongsToAssignment(last));

    /// <summary>Whether the task had finished before its instance came to this node, and no restart was requested since.</summary>
    public static bool HasFinishedElsewhere(InstanceRuntime task) =>
        task.WasTaskSkipped
        || (
            task.Assignment is { Restart: 0, DoneTasks.Length: > 0 } assignment
            && IsUnknown(task)
            && assignment.DoneTasks.Split(' ').Contains(EntryOf(assignment))
        );

    /// <summary>Returns the value for <see cref="Assignment.DoneTasks"/>.</summary>
    public static string List(IEnumerable<InstanceRuntime> parts) =>
        string.Join(
            ' ',
            parts.Where(part => part.ReportsTask && LocalDiff.IsDone(part)).Select(part => EntryOf(part.Assignment!))
        );

    private static string EntryOf(Assignment task) => $"{task.Instance.Part}:{task.RunVersion}";

    /// <summary>A part that can change the machine may be there to prepare each node.</summary>
    private static bool IsTask(Assignment part) =>
        part
            is { Parent.Spec.Schedule: null, IsAuxiliary: false, Spec: { Image: not null, Schedule: null, EachBoot: false } spec }
        && RunOnce.AppliesTo(spec)
        && !spec.Container.ContainsKey("privileged")
        && HostMount.AllIn(spec.Container).All(mount => mount.Options == HostMount.ReadOnly);
}

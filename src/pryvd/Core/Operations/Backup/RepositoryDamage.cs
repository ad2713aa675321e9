using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Tracks whether the backup repository is damaged. The times are stored in <see cref="ClusterState.Backups"/>. A cleanup notices
/// missing files but no changed bytes, so damage that a download has found ends only with a complete download.
/// </summary>
internal static class RepositoryDamage
{
    public const string FoundKey = "pryvd.repository.damaged";

    /// <summary>The key of the cleanup that has found the repository complete again.</summary>
    public const string EndedKey = "pryvd.repository.complete";

    public static bool Exists(ClusterState state) => IsIncomplete(state) || Unreadable(state).Any();

    /// <summary>Whether damage was found that belongs to no single instance, and no cleanup has succeeded since.</summary>
    public static bool IsIncomplete(ClusterState state) => IsOpen(state, FoundKey, state.Backups.GetValueOrDefault(EndedKey));

    /// <summary>Returns the instances of which the last downloaded backup was damaged.</summary>
    public static IEnumerable<InstanceId> Unreadable(ClusterState state) =>
        state
            .Running.Assignments.All.Select(assignment => assignment.Instance.First)
            .Distinct()
            .Where(instance => IsOpen(state, KeyOf(instance), TestedRestores.LastMs(state, instance)));

    /// <summary>Returns when a download last found damage that has not ended, or 0.</summary>
    public static long LastUnreadableMs(ClusterState state) =>
        Unreadable(state).Select(instance => state.Backups[KeyOf(instance)]).DefaultIfEmpty().Max();

    /// <summary>Returns the key that records the damage which the job's work has found, or null if it has found none.</summary>
    public static string? FindKey(Job job, StepInput input)
    {
        if (job.Work is not { } work || input.ResultOf(work)?.Code != WorkResult.DamagedRepository)
        {
            return null;
        }

        return RestoreTasks.Find(work) is { IsFetch: true } task ? KeyOf(CloneJob.OriginOf(job, task.Instance)) : FoundKey;
    }

    private static string KeyOf(InstanceId instance) => $"damaged/{instance.First}";

    private static bool IsOpen(ClusterState state, string key, long endedMs) =>
        state.Backups.TryGetValue(key, out var foundMs)
        && BackupSettings.From(state.Vars) is { To.Length: > 0 } settings
        && foundMs > Math.Max(endedMs, settings.RepositorySetMs);
}

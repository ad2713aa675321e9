using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Projects;

namespace Pryvd.Operations;

/// <summary>
/// Tracks when a backup of each instance was last downloaded and verified. The times are stored in
/// <see cref="ClusterState.Backups"/>.
/// </summary>
public static class TestedRestores
{
    /// <summary>The first test follows the first nightly backup, instead of waiting for a whole interval.</summary>
    private const long FirstTestDelayMs = 24 * 3_600_000;

    public static string AttemptKeyOf(string component) => $"test-started/{component}";

    public static string FailureKeyOf(string component) => $"test-failed/{component}";

    public static string KeyOf(InstanceId instance) => $"tested/{instance.First}";

    /// <summary>
    /// Returns the cluster time at which a backup of the instance was last tested or restored successfully, or 0.
    /// </summary>
    public static long LastMs(ClusterState state, InstanceId instance) => state.Backups.GetValueOrDefault(KeyOf(instance));

    /// <summary>
    /// Returns the main component of the project whose restore test should start now, or null. Tests run one at a time, between
    /// backups.
    /// </summary>
    public static Component? FindDue(ClusterState state, long nowMs)
    {
        var intervalMs = SettingRule.RestoreTest.Read(state.Vars);
        if (intervalMs == 0 || state.Cluster?.Restoration is { IsDrill: true } or { IsFinished: false })
        {
            return null;
        }

        var settings = BackupSettings.From(state.Vars);
        var setupMs = state.PastMs(settings.RepositorySetMs);
        var isBusy = state.Jobs.Values.Any(job =>
            job.IsOpen && (job.Kind == RestoreTestJob.Kind.Name || job.Kind == BackupJob.Kind.Name)
        );
        if (isBusy || settings.To.Length == 0 || nowMs - setupMs < Math.Min(intervalMs, FirstTestDelayMs))
        {
            return null;
        }

        long AttemptMs(Component component) => state.PastMs(state.Backups.GetValueOrDefault(AttemptKeyOf(component.Name)));
        return BackupJob
            .Scheduled(state)
            .GroupBy(instance => Project.NameOf(state.Running, instance.Component))
            .Where(instances => instances.All(instance => BackupJob.DataMsOf(state, instance) > 0))
            .Select(instances => state.Running.Components[instances.Key])
            .Where(component => component is { Deleting: false, Stopped: false, Update.Stage: UpdateStage.None })
            .Where(component => nowMs - AttemptMs(component) >= intervalMs)
            .MinBy(AttemptMs);
    }

    /// <summary>
    /// Returns when the least recently tested member of a data set was tested, or 0. One instance stands for its member, because
    /// all of them are backed up in the same way.
    /// </summary>
    public static long LastMs(ClusterState state, IEnumerable<InstanceId> data) =>
        data.GroupBy(instance => instance.Component)
            .Select(member => member.Max(instance => LastMs(state, instance)))
            .DefaultIfEmpty()
            .Min();

    /// <summary>Returns the projects whose last restore test failed, and whose backups have not been verified since.</summary>
    public static IEnumerable<string> Failed(ClusterState state) =>
        from name in SettingRule.RestoreTest.Read(state.Vars) == 0 ? [] : state.Running.Components.Keys
        let failedMs = state.Backups.GetValueOrDefault(FailureKeyOf(name))
        where failedMs > 0
        let data = Target.Resolve(state.Running, name)?.Data.Instances ?? []
        where data.Count > 0 && failedMs > LastMs(state, data)
        select name;

    /// <summary>Returns the component's last finished test, unless it has left the job history.</summary>
    public static Job? LastJob(ClusterState state, string component) =>
        state.Jobs.Values.LastOrDefault(job =>
            !job.IsOpen && job.Kind == RestoreTestJob.Kind.Name && job.Get(Job.CloneOf) == component
        );
}

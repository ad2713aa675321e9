using System.Globalization;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Snapshots;

namespace Pryvd.Operations.Work;

/// <summary>
/// Locates and deletes the files in which this node remembers what it last sent of an instance's data folder. They are used to
/// find changes.
/// </summary>
internal static class SourceStates
{
    /// <summary>
    /// To detect changes, the node keeps a Btrfs snapshot or file clones of the data. This limits their age, because they keep
    /// overwritten data on disk.
    /// </summary>
    private static readonly TimeSpan MaxReferenceAge = TimeSpan.FromHours(1);

    private static readonly TimeSpan CleanupInterval = TimeSpan.FromSeconds(2);

    /// <summary>Btrfs frees the blocks of a snapshot in the background, so it must be deleted this long before they are needed.</summary>
    private static readonly TimeSpan ReclaimTime = TimeSpan.FromSeconds(20);

    /// <summary>
    /// Returns the state that this node uses to find changed files when it sends an instance's data to the standby node.
    /// </summary>
    public static SourceState Create(AgentPaths paths, InstanceId instance) => Create(paths, NameOf(instance));

    /// <summary>Returns a place for the snapshot of a frequent backup. It is deleted as soon as it is not locked.</summary>
    public static SourceState CreateForBackup(AgentPaths paths, InstanceId instance) =>
        Create(paths, $"backup:{NameOf(instance)}");

    /// <summary>Returns the place for the copy that is kept from one frequent backup to the next.</summary>
    public static SourceState CreateBackupCache(AgentPaths paths, InstanceId instance) =>
        Create(paths, NameOfBackupCache(instance));

    /// <summary>
    /// Returns the state that is used to find changed files while an instance is moved. A move needs its own state, because the
    /// standby copy is synced at the same time.
    /// </summary>
    /// <param name="readsAll">Whether to read all files, even those that were unchanged at the last standby sync.</param>
    public static SourceState CreateForMove(AgentPaths paths, InstanceId instance, long job, bool readsAll)
    {
        var (state, ofStandby) = (Create(paths, NameOfMove(job)), Create(paths, instance));
        if (!readsAll && !File.Exists(state.ManifestFile) && File.Exists(ofStandby.ManifestFile))
        {
            File.Copy(ofStandby.ManifestFile, state.ManifestFile, overwrite: true);
        }

        return state;
    }

    public static PeriodicTask Cleanup(AgentContext context)
    {
        var (paths, trend) = (context.Self.Paths, new FreeSpaceTrend(ReclaimTime, TimeProvider.System));
        return new PeriodicTask("the cleanup of snapshots", CleanupInterval, () =>
        {
            var state = context.Session.Store.Read().State;
            var sources = state.Running.Assignments.On(context.Self.Node).Where(assignment => assignment.Standby is not null);
            var jobs = state.Jobs.Values.Where(job => job.IsOpen);
            var disk = Directory.Exists(paths.SnapshotReferences) ? new DataDisk(paths.SnapshotReferences) : null;
            var isShort = disk is not null && trend.Predict(disk.AvailableFreeSpace) < SourceState.ReserveOf(disk);
            var wanted = sources
                .Select(assignment => NameOf(assignment.Instance))
                .Concat(jobs.Select(job => NameOfMove(job.Id)))
                .Concat(FrequentBackupSchedule.On(state, context.Self.Node).Select(item => NameOfBackupCache(item.Instance)));
            Prune(paths, [.. wanted], isShort);
        });
    }

    /// <summary>
    /// Deletes change-tracking data that is no longer needed. The Btrfs snapshots and file clones used for change tracking are
    /// also deleted if they are old or disk space is low.
    /// </summary>
    private static void Prune(AgentPaths paths, HashSet<string> wanted, bool isDiskShort)
    {
        foreach (var name in NamesIn(Folder(paths)).Union(NamesIn(paths.SnapshotReferences)).ToList())
        {
            var state = Create(paths, name);
            var isWanted = wanted.Contains(name);
            using var stateLock = !isWanted || HasExpiredReferences(state, isDiskShort) ? state.TryLock() : null;
            if (stateLock is null)
            {
                continue;
            }

            if (!isWanted)
            {
                state.DeleteReferences();
                CopyStore.Delete($"{Folder(paths)}/{name}");
            }
            else if (HasExpiredReferences(state, isDiskShort))
            {
                state.DeleteReferences();
            }
        }
    }

    private static bool HasExpiredReferences(SourceState state, bool isDiskShort) =>
        Directory.Exists(state.References)
        && (isDiskShort || (DateTime.UtcNow - state.ReferencesUpdatedAt).Duration() > MaxReferenceAge);

    private static string Folder(AgentPaths paths) => $"{paths.Data}/manifests";

    private static string NameOf(InstanceId instance) => instance.ToString().Replace('/', ':');

    private static string NameOfBackupCache(InstanceId instance) => $"backup-cache:{NameOf(instance)}";

    private static string NameOfMove(long job) => string.Create(CultureInfo.InvariantCulture, $"job-{job}");

    private static SourceState Create(AgentPaths paths, string name)
    {
        const UnixFileMode ownerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
        var folder = $"{Folder(paths)}/{name}";
        DiskReserve.RetryIfFull(() => Directory.CreateDirectory(folder, ownerOnly));
        return new SourceState($"{folder}/manifest", $"{paths.SnapshotReferences}/{name}");
    }

    private static IEnumerable<string> NamesIn(string folder) =>
        Directory.Exists(folder) ? Directory.GetFileSystemEntries(folder).Select(path => Path.GetFileName(path)) : [];
}

using System.Globalization;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Snapshots;

namespace Pryvd.Operations.Work;

/// <summary>
/// Locates and deletes the change-tracking state that this node saves after sending a snapshot of an instance's data folder.
/// </summary>
internal static class SourceStates
{
    /// <summary>
    /// Maximum age of the local copy (a Btrfs snapshot or file clones) that is kept to detect changes since the last snapshot.
    /// The age is limited because that copy keeps overwritten data on disk.
    /// </summary>
    private static readonly TimeSpan MaxReferenceAge = TimeSpan.FromHours(1);

    private static readonly TimeSpan CleanupInterval = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Returns the change-tracking state that this node uses when it sends snapshots to an instance's standby node.
    /// </summary>
    public static SourceState Create(AgentPaths paths, InstanceId instance) => Create(paths, NameOf(instance));

    /// <summary>
    /// Returns the change-tracking state for moving an instance. A move has its own state, because it runs in parallel with
    /// standby refreshes.
    /// </summary>
    /// <param name="readsAll">Whether to read all files, even those that the last standby refresh found unchanged.</param>
    public static SourceState CreateForMove(AgentPaths paths, InstanceId instance, long job, bool readsAll)
    {
        var (state, ofStandby) = (Create(paths, NameOfMove(job)), Create(paths, instance));
        if (!readsAll && !File.Exists(state.ManifestFile) && File.Exists(ofStandby.ManifestFile))
        {
            File.Copy(ofStandby.ManifestFile, state.ManifestFile, overwrite: true);
        }

        return state;
    }

    public static PeriodicTask Cleanup(AgentContext context) => new("the cleanup of snapshots", CleanupInterval, () =>
        {
            var state = context.Session.Store.Read().State;
            var sources = state.Running.Assignments.On(context.Self.Node).Where(assignment => assignment.Standby is not null);
            var jobs = state.Jobs.Values.Where(job => job.IsOpen);
            Prune(context.Self.Paths, sources.Select(assignment => assignment.Instance), jobs.Select(job => job.Id));
        });

    /// <summary>
    /// Deletes change-tracking states that are no longer needed. Also deletes the local copies that are kept to detect changes
    /// (Btrfs snapshots or file clones), if they are old or disk space is low.
    /// </summary>
    /// <param name="sources">The instances on this node that have a standby.</param>
    /// <param name="jobs">The open jobs.</param>
    public static void Prune(AgentPaths paths, IEnumerable<InstanceId> sources, IEnumerable<long> jobs)
    {
        var wanted = sources.Select(NameOf).Concat(jobs.Select(NameOfMove)).ToHashSet(StringComparer.Ordinal);
        foreach (var name in NamesIn(Folder(paths)).Union(NamesIn(paths.SnapshotReferences)).ToList())
        {
            var state = Create(paths, name);
            var isWanted = wanted.Contains(name);
            using var stateLock = !isWanted || HasExpiredReferences(state) ? state.TryLock() : null;
            if (stateLock is null)
            {
                continue;
            }

            if (!isWanted)
            {
                state.DeleteReferences();
                CopyStore.Delete($"{Folder(paths)}/{name}");
            }
            else if (HasExpiredReferences(state))
            {
                state.DeleteReferences();
            }
        }
    }

    private static bool HasExpiredReferences(SourceState state) =>
        Directory.Exists(state.References)
        && (
            (DateTime.UtcNow - state.ReferencesUpdatedAt).Duration() > MaxReferenceAge
            || !SourceState.HasSpaceForReferences(Path.GetDirectoryName(state.References)!)
        );

    private static string Folder(AgentPaths paths) => $"{paths.Data}/manifests";

    private static string NameOf(InstanceId instance) => instance.ToString().Replace('/', ':');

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

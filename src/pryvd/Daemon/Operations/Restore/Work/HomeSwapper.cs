using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Operations.Work;

/// <summary>
/// Replaces a stopped instance's data folder with restored data from the staging folder, or undoes the replacement. Both
/// operations can be repeated after a crash at any point.
/// </summary>
internal sealed class HomeSwapper(AgentPaths paths, string clusterId)
{
    /// <param name="job">The job that fetched the data.</param>
    /// <param name="now">The cluster time.</param>
    /// <exception cref="IOException">A disk operation failed, or the data is missing.</exception>
    public void Put(Assignment assignment, long job, DateTimeOffset now) => Exchange(assignment, job, now, isEmpty: false);

    private void Exchange(Assignment assignment, long job, DateTimeOffset now, bool isEmpty)
    {
        var (home, restored, previous) = Folders(assignment, job);
        if (!Directory.Exists(restored))
        {
            // The folder with the downloaded data is missing. Either it was already swapped in, or the node restarted from an
            // older disk state.
            var isExchanged =
                HomeMarker.Read(home) is { } present
                && present.IsHomeOf(assignment)
                && (isEmpty || Directory.Exists(previous) || present.ReplacedAt is not null);
            if (!isExchanged)
            {
                throw new IOException(
                    $"The downloaded backup {restored} no longer exists, and the data folder {home} does not contain "
                        + "the restored data."
                );
            }

            return;
        }

        // The backup was taken while writes were frozen, so the 'thaw' hook must resume them when the instance next starts.
        new PendingThaws(paths).Write(assignment.Instance);

        // Write a new metadata file that marks the folder as the instance's current data. For restored data, the file also shows
        // that removed users may still have to be deleted from it.
        (
            isEmpty
                ? HomeMarker.Create(clusterId, assignment, now)
                : HomeMarker.ForRestoredCopy(clusterId, assignment, now, HomeMarker.Read(restored))
        ).Write(restored);
        DurableFile.FlushAll(restored);
        if (Directory.Exists(home))
        {
            // Only the primary's current data is known to have been in use until now. A follower is emptied some time after the
            // restore, so its data must not be dated after it. With a time of 0, the time is taken from the files.
            var nowMs = now.ToUnixTimeMilliseconds();
            var timeMs = !isEmpty && HomeMarker.TryRead(home)?.IsHomeOf(assignment) == true ? nowMs : 0;
            CopyStore.Retire(
                home,
                previous,
                new RetentionTerms(CopyReason.Replaced, nowMs + CopyPolicy.DefaultRetentionMs, timeMs)
            );
        }

        CopyStore.Rename(restored, home);
    }

    /// <summary>
    /// Replaces a follower's data folder with an empty folder. The previous data is retained as in <see cref="Put"/>.
    /// </summary>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public void Empty(Assignment assignment, long job, DateTimeOffset now)
    {
        var (_, restored, previous) = Folders(assignment, job);
        if (!Directory.Exists(previous))
        {
            Subvolumes.CreateFolder(restored);
        }

        Exchange(assignment, job, now, isEmpty: true);
        UserAccount.ChownToComponentUser(paths.Home(assignment.Instance), assignment.Spec);
    }

    /// <summary>
    /// Undoes a restore by reinstating the previous data folder. The restored data is retained for a while, because users may
    /// have written to it.
    /// </summary>
    /// <returns>
    /// The folder that now holds the restored data, or null if the restore had not replaced the data folder yet.
    /// </returns>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public string? RollBack(Assignment assignment, long job, DateTimeOffset now)
    {
        var (home, restored, previous) = Folders(assignment, job);
        if (Directory.Exists(previous))
        {
            if (Directory.Exists(home))
            {
                var until = now.AddMilliseconds(CopyPolicy.DefaultRetentionMs);
                (HomeMarker.Read(home) is { } tried ? tried with { KeptUntil = until } : null)?.Write(home);
                CopyStore.Rename(home, restored);
            }

            CopyStore.Rename(previous, home);
            (HomeMarker.TryRead(home) is { } marker ? marker with { KeptUntil = null, IsReturned = true } : null)?.Write(home);
            DurableFile.Flush(Path.GetDirectoryName(home)!);
        }

        return HomeMarker.TryRead(restored)?.KeptUntil is null ? null : CopyStore.PutAside(restored, home);
    }

    private (string Home, string Restored, string Former) Folders(Assignment assignment, long job) =>
        (paths.Home(assignment.Instance), paths.Staging(assignment.Instance, job), paths.MovedAway(assignment.Instance, job));
}

using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Operations.Work;

/// <summary>Gives an instance that does not run the data of a backup, which lies beside its home, and takes that back. Both can be repeated after a crash at any point.</summary>
internal sealed class RestoredHomes(AgentPaths paths, string clusterId)
{
    /// <param name="held">The instance.</param>
    /// <param name="job">The job that brought the data.</param>
    /// <param name="now">The cluster's time.</param>
    /// <exception cref="IOException">The disk refused, or the data is not there.</exception>
    public void Put(Assignment held, long job, DateTimeOffset now) => Exchange(held, job, now, isEmpty: false);

    private void Exchange(Assignment held, long job, DateTimeOffset now, bool isEmpty)
    {
        var (home, restored, former) = Folders(held, job);
        if (!Directory.Exists(restored))
        {
            // Either this is a repetition, or the node has returned with a disk from before the copy was fetched.
            var isExchanged = HomeMarker.Read(home) is { } present
                && present.IsHomeOf(held)
                && (isEmpty || Directory.Exists(former) || present.ReplacedAt is not null);
            if (!isExchanged)
            {
                throw new IOException($"The fetched copy {restored} is gone, and {home} does not have its data.");
            }

            return;
        }

        // It was saved while writes were held, and may be started much later.
        new HeldNotes(paths).Write(held.Instance);

        // From its own marker on the copy is this instance's data, and nothing older. An empty one has nobody who left.
        (isEmpty ? HomeMarker.Of(clusterId, held, now) : HomeMarker.OfReturned(clusterId, held, now, HomeMarker.Read(restored))).Write(restored);
        DurableFile.FlushAll(restored);
        if (Directory.Exists(home))
        {
            // Only a current home has the data of this moment. Older data is dated by its files.
            var nowMs = now.ToUnixTimeMilliseconds();
            var timeMs = HomeMarker.TryRead(home)?.IsHomeOf(held) == true ? nowMs : 0;
            CopyStore.Retire(home, former, new RetentionTerms(CopyReason.Replaced, nowMs + CopyPolicy.DefaultRetentionMs, timeMs));
        }

        CopyStore.Rename(restored, home);
    }

    /// <summary>A copy that follows begins anew. What it had is kept as after <see cref="Put"/>.</summary>
    /// <exception cref="IOException">The disk refused.</exception>
    public void Empty(Assignment held, long job, DateTimeOffset now)
    {
        var (_, restored, former) = Folders(held, job);
        if (!Directory.Exists(former))
        {
            DurableFile.CreateFolder(restored);
        }

        Exchange(held, job, now, isEmpty: true);
        UserAccount.Give(paths.Home(held.Instance), held.Spec);
    }

    /// <summary>What was there before is the home again. The instance has run with the data of the backup, and people may have written to it, so that is kept for a while.</summary>
    /// <returns>Where it is; null when it never took the place of the home.</returns>
    /// <exception cref="IOException">The disk refused.</exception>
    public string? TakeBack(Assignment held, long job, DateTimeOffset now)
    {
        var (home, restored, former) = Folders(held, job);
        if (Directory.Exists(former))
        {
            if (Directory.Exists(home))
            {
                var until = now.AddMilliseconds(CopyPolicy.DefaultRetentionMs);
                (HomeMarker.Read(home) is { } tried ? tried with { KeptUntil = until } : null)?.Write(home);
                CopyStore.Rename(home, restored);
            }

            CopyStore.Rename(former, home);
            (HomeMarker.TryRead(home) is { } marker ? marker with { KeptUntil = null, IsReturned = true } : null)?.Write(home);
            DurableFile.Flush(Path.GetDirectoryName(home)!);
        }

        return HomeMarker.TryRead(restored)?.KeptUntil is null ? null : CopyStore.PutAside(restored, home);
    }

    private (string Home, string Restored, string Former) Folders(Assignment held, long job) =>
        (paths.Home(held.Instance), paths.Arriving(held.Instance, job), paths.Departed(held.Instance, job));
}

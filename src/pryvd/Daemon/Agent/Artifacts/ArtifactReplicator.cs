using Microsoft.Extensions.Logging;
using Pryvd.Agent.Images;
using Pryvd.Hosting;
using Pryvd.Sessions;

namespace Pryvd.Agent.Artifacts;

/// <summary>
/// Replicates all referenced artifacts to every cluster member, so that an artifact survives the loss of the node that received
/// the upload.
/// </summary>
internal static class ArtifactReplicator
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan CleanupInterval = TimeSpan.FromSeconds(30);

    public static async Task RunAsync(
        ClusterSession session,
        ArtifactStore store,
        ArtifactFetcher fetcher,
        CancellationToken cancel
    )
    {
        var cleanup = Deadline.In(CleanupInterval);
        var audit = new ImageAudit(session, store);
        while (true)
        {
            if (cleanup.IsExpired)
            {
                cleanup = Deadline.In(CleanupInterval);
                DeleteUnused(session, store);
            }

            var all = session is MemberSession && await CopyAsync(session, store, fetcher, cancel);
            await AlignedDelay.WaitAsync(all ? Interval : RetryInterval, session.Clock, cancel);
            audit.Run();
        }
    }

    private static void DeleteUnused(ClusterSession session, ArtifactStore store)
    {
        try
        {
            store.DeleteUnused();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            session.Context.Logger.LogWarning("Unused artifacts could not be deleted: {Reason}", failure.Message);
        }
    }

    /// <summary>Fetches the missing artifacts. Returns true if all artifacts are now stored on this node.</summary>
    public static async Task<bool> CopyAsync(
        ClusterSession session,
        ArtifactStore store,
        ArtifactFetcher fetcher,
        CancellationToken cancel
    )
    {
        var wanted = session.Store.Read().State.Running.Components.Values.SelectMany(c => c.Spec.Artifacts);
        var failures = 0;
        foreach (var artifact in wanted.Where(a => store.Find(a.Sha256) is null).DistinctBy(a => a.Sha256).ToList())
        {
            try
            {
                await fetcher.FetchAsync(artifact, () => { }, cancel);
            }
            catch (ArtifactException failure)
            {
                failures++;
                session.Context.Logger.LogInformation(
                    "{Artifact} could not be copied to this node yet: {Reason}",
                    artifact.Name,
                    failure.Message
                );
            }
        }

        return failures == 0;
    }
}

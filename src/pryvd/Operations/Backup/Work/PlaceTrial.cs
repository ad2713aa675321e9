using Grpc.Core;
using Pryvd.Agent.Runner;
using Pryvd.Backup;

namespace Pryvd.Operations.Work;

/// <summary>Checks that this node can open the cluster's backup repository, in the same way as a backup would.</summary>
internal static class PlaceTrial
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    /// <param name="parts">The agent's context, or null between two sessions.</param>
    /// <returns>The error, or an empty string on success.</returns>
    public static async Task<string> RunAsync(AgentParts? parts, CancellationToken cancel)
    {
        if (parts is null)
        {
            return "The node's membership is changing. Try again shortly.";
        }

        try
        {
            // Catch up first, because the settings may have just been changed.
            _ = await parts.Session.ReadIndexAsync().WaitAsync(cancel);
            var place = await new BackupPrograms(parts, new JobProcess(parts.Driver, parts.Work, parts.Self.Paths, parts.Self.Name)).OpenAsync(cancel);
            return await new Copies(place) { Patience = Patience }.IsThereAsync(cancel) ? "" : $"There are no backups at {place.Place}.";
        }
        catch (Exception failure) when (failure is ResticException or WorkException or RpcException)
        {
            return failure is RpcException refused ? refused.Status.Detail : failure.Message;
        }
    }
}

using Grpc.Core;
using Pryvd.Agent.Runner;
using Pryvd.Backup;

namespace Pryvd.Operations.Work;

/// <summary>Checks that this node can open the cluster's backup repository, in the same way as a backup would.</summary>
internal static class RepositoryProbe
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(20);

    /// <summary>Tries to open the backup repository.</summary>
    /// <param name="context">The agent's context, or null while the node's membership is changing.</param>
    /// <returns>The error, or an empty string on success.</returns>
    public static async Task<string> RunAsync(AgentContext? context, CancellationToken cancel)
    {
        if (context is null)
        {
            return "The node's membership is changing. Try again shortly.";
        }

        try
        {
            // Wait for the latest replicated state first, because the backup settings may have just changed.
            _ = await context.Session.ReadIndexAsync().WaitAsync(cancel);
            var repository = await new BackupProcessRunner(context).OpenForDaemonAsync(cancel);
            return await new BackupCatalog(repository) { OpenTimeout = ProbeTimeout }.ExistsAsync(cancel)
                ? ""
                : $"There are no backups at {repository.Location}.";
        }
        catch (Exception failure) when (failure is ResticException or WorkException or RpcException)
        {
            return failure is RpcException rpcError ? rpcError.Status.Detail : failure.Message;
        }
    }
}

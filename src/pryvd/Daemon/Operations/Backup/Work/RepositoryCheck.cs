using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Sessions;

namespace Pryvd.Operations.Work;

/// <summary>Lists the cluster's backups, and corrects the cluster's records if the repository has lost some.</summary>
internal sealed class RepositoryCheck(ClusterSession session, LeaderCalls leader)
{
    public const string CorrectMethod = "/pryv.internal.v1.Peer/CorrectBackups";

    /// <summary>A listing must also work while the cluster has no leader.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <param name="state">The state from which the repository's settings were read.</param>
    /// <exception cref="ResticException">The repository cannot be read.</exception>
    public async Task<IReadOnlyList<StoredBackup>> ListAsync(ClusterState state, BackupCatalog catalog, CancellationToken cancel)
    {
        IReadOnlyList<StoredBackup> stored;
        try
        {
            stored = await catalog.ListAsync(cancel);
        }
        catch (ResticException failure) when (failure.IsMissing)
        {
            await CompareAsync(state, [], cancel);
            throw;
        }

        var running = session.Store.Read().State.Running;
        stored = ProjectLives.Mark(stored, BackupLocations.NameOf(state.Cluster!), ProjectLives.CurrentIn(running));
        await CompareAsync(state, stored, cancel);
        return stored;
    }

    /// <summary>Records that an operator is about to delete backups, so that they do not count as lost.</summary>
    public Task ForgetAsync(IEnumerable<StoredBackup> remaining, CancellationToken cancel)
    {
        var state = session.Store.Read().State;
        var command = Compare(state, remaining);
        command.Lost = false;
        return SendAsync(state, command, cancel);
    }

    private static CorrectBackups Compare(ClusterState state, IEnumerable<StoredBackup> stored) =>
        BackupCorrections.Compare(state, stored.Where(backup => backup.Cluster == BackupLocations.NameOf(state.Cluster!)));

    private Task CompareAsync(ClusterState state, IEnumerable<StoredBackup> stored, CancellationToken cancel) =>
        Compare(state, stored) is { Corrections.Count: > 0 } command ? SendAsync(state, command, cancel) : Task.CompletedTask;

    private async Task SendAsync(ClusterState state, CorrectBackups command, CancellationToken cancel)
    {
        if (!BackupCorrections.AreAllowed(state))
        {
            return;
        }

        try
        {
            var deadline = DateTime.UtcNow + Timeout;
            await leader.CallAsync<WriteReply>(
                CorrectMethod,
                command,
                new Model.Actor(session.NodeName, -1, 0),
                deadline,
                cancel
            );
        }
        catch (RpcException failure)
        {
            session.Context.Logger.LogWarning(
                "The next check will correct the times of backups: {Reason}",
                failure.Status.Detail
            );
        }
    }
}

using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.V1;
using Pryvd.Membership;
using Pryvd.Sessions;

namespace Pryvd.Operations.Work;

/// <summary>
/// Only jobs record a damaged repository. A cleanup outside of a job therefore starts a backup of the cluster state, whose own
/// cleanup finds the same damage.
/// </summary>
internal static class DamageCheck
{
    public static async Task StartAsync(ClusterSession session, LeaderCalls leader, CancellationToken cancel)
    {
        if (RepositoryDamage.IsIncomplete(session.Store.Read().State))
        {
            return;
        }

        try
        {
            await leader.CallAsync<WriteReply>(
                $"/{Backups.Descriptor.FullName}/{nameof(Backups.BackupsBase.CreateBackup)}",
                new CreateBackupRequest { Subjects = { BackupJob.Cluster }, Cause = "a damaged backup repository" },
                new Model.Actor(session.NodeName, -1, 0),
                DateTime.MaxValue,
                cancel
            );
        }
        catch (RpcException failure)
        {
            session.Context.Logger.LogWarning(
                "The next backup will check the damaged repository: {Reason}",
                failure.Status.Detail
            );
        }
    }
}

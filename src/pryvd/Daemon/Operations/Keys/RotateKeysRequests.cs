using Pryv.V1;
using Pryvd.Identity;
using Pryvd.Model;
using Pryvd.Rpc;
using Job = Pryvd.Model.Jobs.Job;

namespace Pryvd.Operations;

/// <summary>Creates the job that rotates the cluster's keys, and describes its limits.</summary>
internal static class RotateKeysRequests
{
    public static readonly OperationRequest<RotateKeysRequest> Start = new(
        "/pryv.v1.Jobs/RotateKeys",
        "cluster rotate-keys",
        request => request.RecoveryPublicKey.IsEmpty ? "keys" : "keys and the recovery key",
        CreateJob
    );

    /// <exception cref="Grpc.Core.RpcException">A rotation cannot start now.</exception>
    public static PlanKeyRotationReply Plan(ClusterState state, PlanKeyRotationRequest request)
    {
        if (RotateKeysJob.FindOpen(state) is { } job)
        {
            throw Errors.Conflict($"Job {job.Id} is already rotating the keys; 'pryvd job watch {job.Id}' follows it.");
        }

        return new PlanKeyRotationReply { Effects = { Effects(state) }, Unchanged = { Unchanged(state, request) } };
    }

    private static Job CreateJob(ClusterState state, RotateKeysRequest request)
    {
        try
        {
            if (!request.RecoveryPublicKey.IsEmpty)
            {
                PublicKeySealer.ReadReceiver(request.RecoveryPublicKey.Span).Dispose();
            }
        }
        catch (SealException)
        {
            throw Errors.Invalid("The new recovery key is not a P-256 public key (SubjectPublicKeyInfo).");
        }

        return RotateKeysJob.Create(request.RecoveryPublicKey);
    }

    private static IEnumerable<string> Effects(ClusterState state)
    {
        yield return "The CA, the key that encrypts secrets, and each node's own keys and WireGuard key are replaced.";
        yield return "Projects keep running. Unused join tokens are revoked.";
        yield return "The job waits for a node that is off, and the old keys stay valid until it is back or decommissioned.";
        var off = state.Nodes.Active.Where(node => node.IsUnresponsive).Select(node => node.Name).ToList();
        if (off.Count > 0)
        {
            yield return $"Off now: {JobMessages.Names(off)}.";
        }
    }

    private static IEnumerable<string> Unchanged(ClusterState state, PlanKeyRotationRequest request)
    {
        yield return "the values of secrets, such as applications' passwords, replication passwords and the keys of HTTPS "
            + "certificates; 'pryvd var list' shows them";
        if (state.Vars.Find(new VarName(VarScope.Cluster, BackupSettings.ToKey)) is not null)
        {
            yield return "the backup repository's password, master key and credentials; 'pryvd backup setup' can start a new "
                + "repository";
        }

        yield return "the credentials of people and CI jobs, and the HTTP tokens and certificates in the nodes' settings";
        if (!request.NewRecoveryKey)
        {
            yield return "the recovery key, which also opens the new keys; add --new-recovery-key if a lost disk ever held it";
        }
    }
}

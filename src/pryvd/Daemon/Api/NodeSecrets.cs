using Grpc.Core;
using Pryvd.Agent.Core;
using Pryvd.Agent.Files;
using Pryvd.Model;
using Pryvd.Model.Jobs;

namespace Pryvd.Api;

/// <summary>
/// Determines which secrets a node needs: the secrets used by its instances, and the backup secrets during a backup or restore.
/// The instances' templates are rendered for this check, because a template can compute variable names.
/// </summary>
/// <param name="state">The leader's state.</param>
/// <param name="node">The node that requests the secrets.</param>
/// <param name="decrypt">Decrypts secrets on the leader.</param>
internal sealed class NodeSecrets(
    ClusterState state,
    Node node,
    Func<IReadOnlyList<ExtraVar>, CancellationToken, Task<IReadOnlyList<string>>> decrypt
)
{
    private static readonly string[] BackupActions =
    [
        JobWork.Save,
        JobWork.Fetch,
        JobWork.Prune,
        JobWork.UserSave,
        JobWork.UserFetch,
        JobWork.UserPut,
        JobWork.UserBack,
    ];

    /// <exception cref="RpcException">The node does not need one of the secrets; the message names that secret.</exception>
    public async Task RequireAsync(IEnumerable<VarName> requested, CancellationToken cancel)
    {
        var remaining = requested.Where(name => !IsNeededForBackup(name)).ToHashSet();
        var cluster = new TemplateData(state, AgentSelf.FromNode(node), null);
        var secrets = new SecretCache(decrypt);
        foreach (var assignment in state.Running.Assignments.All.Where(assignment => assignment.Node == node.Id))
        {
            if (remaining.Count == 0)
            {
                return;
            }

            remaining.ExceptWith(await UsedByAsync(new ConfigurationLoader(assignment, cluster, secrets), cancel));
        }

        if (remaining.Count > 0)
        {
            throw new RpcException(
                new Status(
                    StatusCode.PermissionDenied,
                    $"Node {node.Name} may not read {remaining.First()}: no instance on that node uses the secret, and "
                        + "the node has the tag operate=no. Run the command on another node."
                )
            );
        }
    }

    private bool IsNeededForBackup(VarName name) =>
        name.Scope == VarScope.Cluster
        && BackupSettings.IsKey(name.Key)
        && JobWork.For(state, node.Id).Any(item => BackupActions.Contains(item.Work.Action));

    private static async Task<IEnumerable<VarName>> UsedByAsync(ConfigurationLoader reading, CancellationToken cancel)
    {
        await reading.ValuesAsync(cancel);
        foreach (var file in reading.Assignment.Spec.Files)
        {
            // Template errors are ignored, because the instance's own node reports them. Secrets read before the error still
            // count as needed.
            await ((Task)reading.RenderAsync(file, cancel)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancel.ThrowIfCancellationRequested();
        }

        return reading.Secrets;
    }
}

using Grpc.Core;
using Pryvd.Agent.Core;
using Pryvd.Agent.Files;
using Pryvd.Model;
using Pryvd.Model.Jobs;

namespace Pryvd.Api;

/// <summary>
/// Determines which secrets a node needs: those that its instances use, and the backup secrets while it saves or fetches a
/// backup. Instances are configured here as on their node, because a template can compute variable names.
/// </summary>
/// <param name="state">The leader's state.</param>
/// <param name="node">The requesting node.</param>
/// <param name="open">Decrypts secrets on the leader.</param>
internal sealed class NodeSecrets(ClusterState state, Node node, Func<IReadOnlyList<ExtraVar>, CancellationToken, Task<IReadOnlyList<string>>> open)
{
    private static readonly string[] WithBackups =
        [JobWork.Save, JobWork.Fetch, JobWork.Tidy, JobWork.UserSave, JobWork.UserFetch, JobWork.UserPut, JobWork.UserBack];

    /// <exception cref="RpcException">The node does not need one of the secrets; the message names that secret.</exception>
    public async Task RequireAsync(IEnumerable<VarName> asked, CancellationToken cancel)
    {
        var left = asked.Where(name => !IsOfBackups(name)).ToHashSet();
        var facts = new ClusterFacts(state, AgentSelf.Of(node), null);
        var secrets = new OpenedSecrets(open);
        foreach (var order in state.Running.Assignments.All.Where(order => order.Node == node.Id))
        {
            if (left.Count == 0)
            {
                return;
            }

            left.ExceptWith(await UsedByAsync(new Reading(order, facts, secrets), cancel));
        }

        if (left.Count > 0)
        {
            throw new RpcException(new Status(
                StatusCode.PermissionDenied,
                $"Node {node.Name} may not read {left.First()}: no instance there uses it, and the node has the tag operate=no. Run the command on another node."));
        }
    }

    private bool IsOfBackups(VarName name) => name.Scope == VarScope.Cluster && BackupSettings.IsKey(name.Key)
        && JobWork.For(state, node.Id).Any(item => WithBackups.Contains(item.Work.Action));

    private static async Task<IEnumerable<VarName>> UsedByAsync(Reading reading, CancellationToken cancel)
    {
        await reading.ValuesAsync(cancel);
        foreach (var file in reading.Order.Spec.Files)
        {
            // The instance's own node reports template errors. Secrets that were used before the error still count.
            await ((Task)reading.RenderAsync(file, cancel)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancel.ThrowIfCancellationRequested();
        }

        return reading.Secrets;
    }
}

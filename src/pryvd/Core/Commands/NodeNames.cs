using Pryvd.Model;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>Bounds the names whose group and tags the cluster remembers for a machine that joins later.</summary>
internal static class NodeNames
{
    /// <summary>Forgets a name together with the record of its last node.</summary>
    public static void ForgetIfUnused(StateTransaction transaction, string name)
    {
        var state = transaction.State;
        if (MayForget(state) && !IsInUse(state, name) && state.Nodes.Removed.All(node => node.Name != name))
        {
            transaction.Remove(Tables.Commissioned, state.Commissioned.GetValueOrDefault(name));
        }
    }

    /// <summary>Forgets the unused name with the fewest tags. Returns false if there is none.</summary>
    public static bool TryMakeRoom(StateTransaction transaction)
    {
        var state = transaction.State;
        var unused = MayForget(state)
            ? state.Commissioned.Values.OrderBy(item => item.Tags.Items.Count).FirstOrDefault(item => !IsInUse(state, item.Name))
            : null;
        transaction.Remove(Tables.Commissioned, unused);
        return unused is not null;
    }

    private static bool MayForget(ClusterState state) =>
        state.Cluster is { ClusterVersion: >= FeatureVersions.ForgottenNodeNames };

    /// <summary>A machine in a discovery list would be commissioned again.</summary>
    private static bool IsInUse(ClusterState state, string name) =>
        state.Nodes.FindActive(name) is not null || state.FindMachine(name) is not null;
}

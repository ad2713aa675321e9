using Pryv.Internal.V1;
using Pryvd.Model;

namespace Pryvd.Commands;

/// <summary>Raises a cluster of an earlier release, or one that was restored from its snapshot, to <see cref="CommandVersions.Floor"/>.</summary>
public static class VersionFloor
{
    private const string Cause = "this release needs the command set of the previous one";

    public static bool IsBelow(ClusterState state) => state.Cluster?.ClusterVersion < CommandVersions.Floor;

    /// <summary>
    /// Returns the commands that raise the cluster, in order. A node whose record names an earlier command set is either dead or has
    /// not reported its upgrade yet, so its record is raised too. If such a node returns with its old release, it stops at the last
    /// command and names the release to install.
    /// </summary>
    public static IEnumerable<CommandEnvelope> CommandsFor(ClusterState state)
    {
        if (!IsBelow(state))
        {
            yield break;
        }

        foreach (var node in state.Nodes.Active.Where(node => node.CommandVersion < CommandVersions.Floor))
        {
            var report = new ReportNode
            {
                NodeId = node.Id.Value,
                Address = node.Address,
                Datacenter = node.Datacenter,
                Version = CommandVersions.ReleaseOf(node),
                CommandVersion = CommandVersions.Floor,
                Tags = { node.ReportedTags.Items.ToDictionary() },
            };
            yield return new CommandEnvelope { Cause = Cause, ReportNode = report };
        }

        yield return new CommandEnvelope
        {
            Cause = Cause,
            RaiseClusterVersion = new RaiseClusterVersion { Version = CommandVersions.Floor },
        };
    }
}

using Grpc.Core;
using Pryvd.Commands;
using Pryvd.Model;

namespace Pryvd.Api;

/// <summary>Rejects calls that a cluster with older nodes cannot carry out.</summary>
internal static class UpgradedCluster
{
    /// <summary>The status is the one that an older daemon returns, so that a client needs only one fallback.</summary>
    public static void Require(ClusterState state, uint version)
    {
        if (CommandVersions.FindNodeBehind(state, version) is { } node)
        {
            var message =
                $"This call needs pryvd {CommandVersions.ReleaseOf(version)} on all nodes. "
                + $"Upgrade node {node.Name}, or use the command line.";
            throw new RpcException(new Status(StatusCode.Unimplemented, message));
        }
    }
}

using System.Security.Cryptography.X509Certificates;

namespace Pryvd.Identity;

/// <summary>Checks that ca.crt, node.crt and cluster.json match each other.</summary>
internal static class IdentityChecks
{
    /// <exception cref="IdentityException">The files do not match.</exception>
    public static void Require(ClusterFile cluster, X509Certificate2 certificate, X509Certificate2 authority, string folder)
    {
        if (ClusterAuthority.ClusterIdOf(authority) != cluster.ClusterId)
        {
            throw new IdentityException(
                $"In {folder}, ca.crt belongs to cluster {ClusterAuthority.ClusterIdOf(authority)} and cluster.json to "
                    + $"{cluster.ClusterId}; restore both from one backup."
            );
        }

        var check = new PeerCertificates(authority, _ => false).CheckServer(certificate, cluster.NodeId);
        if (!check.IsMember)
        {
            throw new IdentityException(
                $"In {folder}, node.crt does not match ca.crt and cluster.json. {check.Reason} Restore all three files "
                    + "from the same backup, or join again with a new token."
            );
        }
    }
}

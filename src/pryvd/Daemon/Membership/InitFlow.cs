using Google.Protobuf;
using Pryv.Consensus;
using Pryv.Consensus.Log;
using Pryv.Consensus.Membership;
using Pryv.Consensus.Wire;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Hosting;
using Pryvd.Identity;
using Pryvd.Sessions;

namespace Pryvd.Membership;

/// <summary>
/// Creates a single-node cluster. The cluster's first command is stored in a file until it is applied, and cluster.json is
/// written last. After a crash, the node therefore either belongs to no cluster, or completes the setup automatically.
/// </summary>
internal static class InitFlow
{
    private const string RecoveryFile = "recovery.key";

    /// <summary>
    /// Creates the cluster and returns the path of the recovery key. On return the node is running as a member, but the bootstrap
    /// command is not yet applied.
    /// </summary>
    public static async Task<string> RunAsync(NodeHost host, string clusterName, string group, IEnumerable<VarWrite> vars)
    {
        PreviousMembershipData.MoveAside(host.Folder, "before-init", host.Clock.GetUtcNow());
        var cluster = Guid.NewGuid();
        var clusterId = cluster.ToString("N");
        var now = host.Clock.GetUtcNow();
        using var authority = ClusterAuthority.Create(clusterName, clusterId, now);
        using var recovery = RecoveryKey.Create();
        using var clusterKeys = new ClusterKeys(authority.ExportKey(), ClusterSealer.NewKey());

        var member = MemberIds.New();
        var name = new CertifiedName(clusterId, MemberIds.NewNodeId());
        var issued = Issue(host, authority, name, now);
        var node = LocalNodeInfo.CreateRecord(host, name.NodeId, member.ToString(), group, issued);
        var bootstrap = new BootstrapCluster
        {
            ClusterId = clusterId,
            Name = clusterName,
            Node = node,
            AuthorityCertificate = ByteString.CopyFrom(authority.Certificate.RawData),
            WrappedKeys = ByteString.CopyFrom(clusterKeys.WrapFor(recovery.PublicKey, clusterId)),
            RecoveryPublicKey = ByteString.CopyFrom(recovery.PublicKey),
            ClusterVersion = CommandVersions.Floor,
        };
        bootstrap.Vars.AddRange(vars);

        var recoveryPath = Path.Combine(host.Folder.Path, RecoveryFile);
        const UnixFileMode ownerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        DurableFile.Write(recoveryPath, System.Text.Encoding.ASCII.GetBytes(recovery.Write(clusterName, clusterId)), ownerOnly);
        DurableFile.Write(BootstrapPath(host.Folder), bootstrap.ToByteArray(), ownerOnly);
        host.IdentityFolder.KeyStore.Store(clusterKeys, authority.Certificate.RawData);
        CreateLog(
            host,
            new LogIdentity(cluster, member, Epoch.First),
            new Member(member, name.NodeId, host.Address, MemberRole.Voter)
        );
        host.IdentityFolder.Install(
            new ClusterFile(clusterId, clusterName, name.NodeId, host.Options.Name),
            issued.Der,
            authority.Certificate.RawData
        );
        await host.StartSessionAsync();
        return recoveryPath;
    }

    /// <summary>Path of the file that stores the bootstrap command until it is applied.</summary>
    public static string BootstrapPath(DataFolder folder) => Path.Combine(folder.Path, "bootstrap.bin");

    public static IssuedCertificate Issue(NodeHost host, ClusterAuthority authority, CertifiedName name, DateTimeOffset now)
    {
        using var key = host.IdentityFolder.NextKey();
        return authority.Issue(NodeCertificateRequest.Create(key), name, ClusterAuthority.DefaultValidity, now);
    }

    private static void CreateLog(NodeHost host, LogIdentity identity, Member self)
    {
        var start = new LogBase(LogPosition.Zero, ConfigurationCodec.Encode(new Configuration([self], [])));
        DurableLog.Create(new LibcDisk(host.Folder.LogPath), identity, start, default, LogOptions.Default).Dispose();
    }
}

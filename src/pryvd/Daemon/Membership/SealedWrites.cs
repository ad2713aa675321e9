using Google.Protobuf;
using Pryv.Internal.V1;
using Pryvd.Identity;
using Pryvd.Model;
using Pryvd.Store;

namespace Pryvd.Membership;

/// <summary>
/// Encrypts variable writes on the leader before they are proposed, so that no secret enters the log in plain text.
/// </summary>
internal static class SealedWrites
{
    /// <summary>Returns a copy of the write whose value is encrypted and bound to its scope and key.</summary>
    public static VarWrite Seal(NodeHost host, VarWrite plain)
    {
        using var clusterKeys = ClusterKeyLoader.Require(host);
        return Seal(clusterKeys, plain);
    }

    public static VarWrite Seal(ClusterKeys clusterKeys, VarWrite plain)
    {
        using var sealing = new ClusterSealer(clusterKeys.SealingKey);
        var write = plain.Clone();
        (write.Json, write.Sealed) = (
            ByteString.Empty,
            ByteString.CopyFrom(sealing.Seal(plain.Json.Span, SealContext.Variable(plain.Scope, plain.Key)))
        );
        return write;
    }

    /// <summary>Encrypts the value if the variable is already a secret, even if the request does not mark it as secret.</summary>
    public static VarWrite SealIfSecret(NodeHost host, ReadView view, VarWrite write) =>
        write.Sealed.IsEmpty && VarScope.TryParse(write.Scope, out var scope) && view.IsSecret(new VarName(scope, write.Key))
            ? Seal(host, write)
            : write;

    /// <summary>Encrypts the value of each write whose variable is already a secret.</summary>
    public static void SealIfSecret(NodeHost host, IList<VarWrite> writes)
    {
        var view = host.RequireStore().Read();
        for (var i = 0; i < writes.Count; i++)
        {
            writes[i] = SealIfSecret(host, view, writes[i]);
        }
    }
}

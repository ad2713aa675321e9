using System.Security.Cryptography;
using System.Text;
using Pryv.Internal.V1;
using Pryvd.Identity;
using Pryvd.Model;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Actor = Pryvd.Model.Actor;

namespace Pryvd.Membership;

/// <summary>
/// Decrypts secret variables on this node. A node without the cluster's keys asks the leader, which re-encrypts each value for
/// that node. Values never cross the network in plain text.
/// </summary>
internal sealed class SecretDecryptor(NodeHost host, LeaderCalls leader)
{
    public const string Method = "/pryv.internal.v1.Secrets/Open";

    // Keeps each request and reply well below the message size limit.
    private const int BatchBytes = 2 << 20;

    /// <summary>Returns the decrypted values as JSON, in the order of the request.</summary>
    /// <exception cref="Grpc.Core.RpcException">A value cannot be decrypted, or no leader answered.</exception>
    public async Task<IReadOnlyList<string>> OpenAsync(
        IReadOnlyList<ExtraVar> items,
        Actor caller,
        DateTime deadline,
        CancellationToken cancel
    ) =>
        host.IdentityFolder.KeyStore.Exists
            ? OpenLocally(items)
            : await OpenByLeaderAsync(host.RequireSession(), items, caller, deadline, cancel);

    /// <summary>Returns the encryption context for a secret that is sent to a node.</summary>
    public static SealContext ForNode(CertifiedName node, VarName name) => SealContext.ForNode(node, "variable " + name);

    /// <summary>Runs a decryption and converts its failure to an RPC error.</summary>
    /// <exception cref="Grpc.Core.RpcException">The value cannot be decrypted.</exception>
    public static T WrapErrors<T>(VarName name, Func<T> open)
    {
        try
        {
            return open();
        }
        catch (SealException failure)
        {
            throw Errors.Conflict($"{name} cannot be decrypted: {failure.Message}");
        }
    }

    private List<string> OpenLocally(IReadOnlyList<ExtraVar> items)
    {
        using var clusterKeys = ClusterKeyLoader.Require(host);
        using var sealing = new ClusterSealer(clusterKeys.SealingKey);
        return
        [
            .. items.Select(item =>
                WrapErrors(item.Name, () =>
                    DecodeAndZero(sealing.Open(item.Sealed.Span, SealContext.Variable(item.Name.Scope.ToString(), item.Name.Key)))
                )
            ),
        ];
    }

    private async Task<List<string>> OpenByLeaderAsync(
        ClusterSession session,
        IReadOnlyList<ExtraVar> items,
        Actor caller,
        DateTime deadline,
        CancellationToken cancel
    )
    {
        using var key = host.IdentityFolder.SealingKey();
        var values = new List<string>(items.Count);
        foreach (var batch in Batches(items))
        {
            var request = new OpenSecretsRequest { Vars = { batch.Select(ToProto) } };
            var reply = await leader.CallAsync<OpenSecretsReply>(Method, request, caller, deadline, cancel);
            values.AddRange(
                batch.Zip(reply.Sealed, (item, value) =>
                    WrapErrors(item.Name, () =>
                        DecodeAndZero(PublicKeySealer.Open(key, value.Span, ForNode(session.Identity.Name, item.Name)))
                    )
                )
            );
        }

        return values;
    }

    private static IEnumerable<List<ExtraVar>> Batches(IReadOnlyList<ExtraVar> items)
    {
        var batch = new List<ExtraVar>();
        var bytes = 0;
        foreach (var item in items)
        {
            if (bytes + item.Size > BatchBytes && batch.Count > 0)
            {
                yield return batch;
                (batch, bytes) = ([], 0);
            }

            batch.Add(item);
            bytes += item.Size;
        }

        yield return batch;
    }

    private static SealedVar ToProto(ExtraVar item) =>
        new()
        {
            Scope = item.Name.Scope.ToString(),
            Key = item.Name.Key,
            Sealed = item.Sealed,
        };

    private static string DecodeAndZero(byte[] plain)
    {
        var text = Encoding.UTF8.GetString(plain);
        CryptographicOperations.ZeroMemory(plain);
        return text;
    }
}

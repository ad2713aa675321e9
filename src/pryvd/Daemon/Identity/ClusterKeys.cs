using System.Security.Cryptography;
using Google.Protobuf;
using Pryv.Internal.V1;

namespace Pryvd.Identity;

/// <summary>
/// The two cluster secrets that voters store: the CA private key (PKCS#8) and the key that encrypts secrets (sealing key). The
/// log, state and snapshots contain these keys only in encrypted form.
/// </summary>
public sealed class ClusterKeys(byte[] authorityKey, byte[] sealingKey) : IDisposable
{
    public ReadOnlySpan<byte> AuthorityKey => authorityKey;

    public ReadOnlySpan<byte> SealingKey => sealingKey;

    /// <summary>Encrypts both cluster keys so that only the operator's recovery key can decrypt them.</summary>
    /// <param name="recoveryKey">
    /// The public part of the recovery key (SubjectPublicKeyInfo), as recorded when the cluster was created.
    /// </param>
    /// <param name="clusterId">The cluster's id. Decryption succeeds only with the same id.</param>
    /// <exception cref="SealException">The recovery key is not a P-256 key.</exception>
    public byte[] WrapFor(ReadOnlySpan<byte> recoveryKey, string clusterId)
    {
        var plain = ToMessage().ToByteArray();
        try
        {
            return PublicKeySealer.SealFor(recoveryKey, plain, SealContext.ForClusterKeys(clusterId));
        }
        finally
        {
            CryptographicOperations.ZeroMemory(plain);
        }
    }

    /// <exception cref="SealException">
    /// The encrypted keys were modified, or belong to another recovery key or cluster.
    /// </exception>
    public static ClusterKeys Unwrap(RecoveryKey recoveryKey, ReadOnlySpan<byte> wrapped, string clusterId)
    {
        var plain = recoveryKey.Open(wrapped, SealContext.ForClusterKeys(clusterId));
        try
        {
            return FromMessage(TakeCustodyRequest.Parser.ParseFrom(plain));
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new SealException(
                SealFault.Unknown,
                "The cluster's keys were decrypted, but this build cannot read their format.",
                e
            );
        }
        finally
        {
            CryptographicOperations.ZeroMemory(plain);
        }
    }

    /// <summary>
    /// Builds the message in which a Raft voter sends the cluster keys to a new voter. The message is sent over the TLS
    /// connection between the nodes.
    /// </summary>
    public TakeCustodyRequest ToMessage() =>
        new() { AuthorityKey = ByteString.CopyFrom(authorityKey), SealingKey = ByteString.CopyFrom(sealingKey) };

    public static ClusterKeys FromMessage(TakeCustodyRequest message) =>
        new(message.AuthorityKey.ToByteArray(), message.SealingKey.ToByteArray());

    public void Dispose()
    {
        CryptographicOperations.ZeroMemory(authorityKey);
        CryptographicOperations.ZeroMemory(sealingKey);
    }
}

using System.Security.Cryptography;

namespace Pryvd.Identity;

/// <summary>
/// The operator's recovery key. 'pryvd init' generates and writes it once, and the operator stores it offline. If all Raft voters
/// are lost, this key can decrypt the cluster's keys from any copy of the cluster state.
/// </summary>
public sealed class RecoveryKey : IDisposable
{
    private const string Label = "PRIVATE KEY";
    private const int MaxTextLength = 8192;

    private readonly ECDiffieHellman _key;

    private RecoveryKey(ECDiffieHellman key) => _key = key;

    /// <summary>The public key (SubjectPublicKeyInfo). The cluster never stores the private key.</summary>
    public byte[] PublicKey => _key.ExportSubjectPublicKeyInfo();

    public static RecoveryKey Create() => new(ECDiffieHellman.Create(ECCurve.NamedCurves.nistP256));

    /// <summary>Parses the text that <see cref="Write"/> produces. Text around the PEM block is ignored.</summary>
    /// <exception cref="IdentityException">The text contains no recovery key.</exception>
    public static RecoveryKey Read(string text)
    {
        if (text.Length > MaxTextLength || !PemEncoding.TryFind(text, out var found) || text[found.Label] != Label)
        {
            throw new IdentityException(
                "This is not a valid recovery key; expected the block from '-----BEGIN PRIVATE KEY-----' to '-----END PRIVATE KEY-----' that init wrote."
            );
        }

        var pkcs8 = Convert.FromBase64String(text[found.Base64Data]);
        try
        {
            return new RecoveryKey(PrivateKeys.ReadAgreement(pkcs8, "the recovery key"));
        }
        finally
        {
            CryptographicOperations.ZeroMemory(pkcs8);
        }
    }

    /// <summary>Returns the text for the operator: a short explanation and the key as PEM.</summary>
    public string Write(string clusterName, string clusterId) =>
        $"""
            Recovery key of the pryvd cluster {clusterName} ({clusterId}).
            It opens every secret of the cluster. Put it away, off these machines; it is not kept anywhere else.
            {_key.ExportPkcs8PrivateKeyPem()}

            """;

    public byte[] Open(ReadOnlySpan<byte> envelope, SealContext context) => PublicKeySealer.Open(_key, envelope, context);

    public override string ToString() => "recovery key (private part not shown)";

    public void Dispose() => _key.Dispose();
}

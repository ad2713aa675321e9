using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Pryvd.Identity;

/// <summary>A certificate signing request (PKCS#10), created by a node and read by the cluster's certificate authority.</summary>
public sealed class NodeCertificateRequest
{
    // Size limit for a certificate request. A P-256 request is about 200 bytes.
    private const int MaxBytes = 4096;

    private NodeCertificateRequest(PublicKey publicKey) => PublicKey = publicKey;

    public PublicKey PublicKey { get; }

    /// <summary>
    /// The SHA-256 hash of the public key (SubjectPublicKeyInfo). When a join token is first used, the cluster records this hash,
    /// so that the token is tied to this key.
    /// </summary>
    public byte[] KeyHash => SHA256.HashData(PublicKey.ExportSubjectPublicKeyInfo());

    /// <summary>
    /// Creates a certificate request that only proves possession of the key. The certificate authority chooses the names in the
    /// certificate.
    /// </summary>
    public static byte[] Create(ECDsa key) =>
        new CertificateRequest("CN=pryvd node", key, HashAlgorithmName.SHA256).CreateSigningRequest();

    /// <summary>Parses a request, verifies its signature, and keeps only its public key.</summary>
    /// <exception cref="IdentityException">The request is too large, malformed, forged or has an unsupported key
    /// type.</exception>
    public static NodeCertificateRequest Read(byte[] der)
    {
        if (der.Length > MaxBytes)
        {
            throw new IdentityException($"The certificate request has {der.Length} bytes; at most {MaxBytes} are allowed.");
        }

        var publicKey = LoadChecked(der).PublicKey;
        return CertificateProfile.IsP256(publicKey)
            ? new NodeCertificateRequest(publicKey)
            : throw new IdentityException("The certificate request holds no P-256 key; nodes use ECDSA with P-256 only.");
    }

    private static CertificateRequest LoadChecked(byte[] der)
    {
        try
        {
            return CertificateRequest.LoadSigningRequest(der, HashAlgorithmName.SHA256);
        }
        catch (Exception e) when (PrivateKeys.IsInvalidKeyError(e))
        {
            throw new IdentityException(
                "The certificate request is malformed or was not signed by its own key; the node must create a new one.",
                e
            );
        }
    }
}

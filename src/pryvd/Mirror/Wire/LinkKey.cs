using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Pryvd.Mirror.Wire;

/// <summary>
/// The secret of one sender and one standby: a self-signed certificate with its key, which both ends present and expect. It does
/// not depend on the cluster's authority or on a clock.
/// </summary>
internal sealed class LinkKey(string pem)
{
    public string Pem => pem;

    public X509Certificate2 Certificate { get; } = X509Certificate2.CreateFromPem(pem, pem);

    /// <summary>The TLS server name, by which the receiver finds the standby.</summary>
    public string Name => field ??= "m" + Convert.ToHexStringLower(SHA256.HashData(Certificate.RawData))[..32];

    public static LinkKey Generate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=pryvd mirror", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            DateTimeOffset.UnixEpoch,
            DateTimeOffset.UnixEpoch.AddYears(1_000)
        );
        return new LinkKey($"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}");
    }

    public bool Matches(X509Certificate? presented) =>
        presented is not null && presented.GetRawCertData().AsSpan().SequenceEqual(Certificate.RawData);
}

using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Pryvd.Identity;

/// <summary>
/// A self-signed certificate for TLS between the programs of a component. All these programs share the certificate and its key
/// and trust no other certificate, so no CA and no renewal are needed.
/// </summary>
internal static class SharedCertificate
{
    private const int ValidYears = 100;

    /// <summary>Returns the certificate and its key as one PEM text.</summary>
    /// <param name="name">The host name for which the certificate is valid.</param>
    /// <param name="now">
    /// The current time. The certificate's validity starts a day earlier, for machines whose clocks are behind.
    /// </param>
    public static string Create(string name, DateTimeOffset now)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(name);

        // Mark the certificate as a CA certificate, because some programs accept only a CA certificate as a trust anchor.
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, true, 0, true));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature | X509KeyUsageFlags.KeyCertSign, true)
        );
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        request.CertificateExtensions.Add(names.Build());
        using var certificate = request.CreateSelfSigned(now.AddDays(-1), now.AddYears(ValidYears));
        return $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n";
    }
}

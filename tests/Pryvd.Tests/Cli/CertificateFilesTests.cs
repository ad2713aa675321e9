using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Pryvd.Certificates;
using Pryvd.Cli.Certificates;

namespace Pryvd.Tests.Cli;

public sealed class CertificateFilesTests
{
    /// <summary>The key identifier and the serial number are those of the example in RFC 9773.</summary>
    [Fact]
    public void A_certificate_after_its_key_is_read_with_its_name_expiry_and_renewal_id()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=Shop.test", key, HashAlgorithmName.SHA256);
        var issuerKey = Convert.FromHexString("69885B6B87464041E1B37B847BA0AE2CDE01C8D4");
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromSubjectKeyIdentifier(issuerKey));
        var expiry = DateTimeOffset.FromUnixTimeSeconds(1_800_000_000);
        var signer = X509SignatureGenerator.CreateForECDsa(key);
        using var created = request.Create(
            request.SubjectName,
            signer,
            expiry.AddDays(-90),
            expiry,
            Convert.FromHexString("87654321")
        );

        var read = CertificateFiles.Parse($"{key.ExportECPrivateKeyPem()}\r\n{created.ExportCertificatePem()}\r\n");

        Assert.True(read.Covers("shop.test"));
        Assert.Equal(expiry, read.NotAfter);
        Assert.Equal("aYhba4dGQEHhs3uEe6CuLN4ByNQ.AIdlQyE", CertificateFiles.FindRenewalId(read));
    }

    [Theory]
    [InlineData("")]
    [InlineData("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----")]
    public void Other_text_counts_as_no_certificate(string text) =>
        Assert.Same(IssuedCertificate.None, CertificateFiles.Parse(text));
}

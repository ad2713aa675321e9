using System.Buffers.Text;
using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Pryvd.Certificates;

namespace Pryvd.Cli.Certificates;

/// <summary>Reads the files of the built-in component 'certificates'.</summary>
internal sealed class CertificateFiles(string folder)
{
    public string Server => Read("server").Trim();

    public string OrderScript => Path.Combine(folder, "order.sh");

    /// <summary>A text without a valid certificate counts as no certificate, so that the check replaces it.</summary>
    public static IssuedCertificate Parse(string pem)
    {
        try
        {
            using var certificate = X509Certificate2.CreateFromPem(pem);
            var names = certificate
                .Extensions.OfType<X509SubjectAlternativeNameExtension>()
                .SelectMany(extension => extension.EnumerateDnsNames())
                .DefaultIfEmpty(certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false));
            return new IssuedCertificate(
                pem.TrimEnd(),
                [.. names],
                certificate.NotBefore.ToUniversalTime(),
                certificate.NotAfter.ToUniversalTime()
            );
        }
        catch (CryptographicException)
        {
            return IssuedCertificate.None;
        }
    }

    /// <summary>Returns the certificate's identifier according to RFC 9773, or null if it does not name its issuer's key.</summary>
    public static string? FindRenewalId(IssuedCertificate issued)
    {
        using var certificate = X509Certificate2.CreateFromPem(issued.Pem);
        var key = certificate.Extensions.OfType<X509AuthorityKeyIdentifierExtension>().FirstOrDefault()?.KeyIdentifier;
        return key is null
            ? null
            : $"{Base64Url.EncodeToString(key.Value.Span)}.{Base64Url.EncodeToString(certificate.SerialNumberBytes.Span)}";
    }

    public CertificateInputs ReadMain() => ReadInputs("https", ".") with { Hosts = ReadWords("hosts") };

    /// <summary>A limit that is not a number allows no new names.</summary>
    public CertificateInputs ReadNamespaces() =>
        ReadInputs("https.namespaces", "namespaces") with
        {
            MaxPerWeek = int.CreateSaturating(NumberOrZero(Read("namespaces/per-week"))),
            IssueTimes = [.. ReadWords("namespaces/issued").Select(NumberOrZero)],
        };

    private static long NumberOrZero(string text) =>
        long.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : 0;

    private CertificateInputs ReadInputs(string prefix, string subfolder) =>
        new(prefix, Server)
        {
            DnsProvider = FindDnsProvider(),
            Routes = ReadWords($"{subfolder}/routes"),
            Current = Parse(Read($"{subfolder}/https.pem")),
            Previous = Parse(Read($"{subfolder}/previous.pem")),
            Refused = [.. RefusedName.Parse(Read($"{subfolder}/backoff"))],
        };

    /// <summary>Other settings give another result, which ends the backoff. A component that was exported earlier lacks the files.</summary>
    private string? FindDnsProvider()
    {
        if (!File.Exists(Path.Combine(folder, "dns-provider")) || ReadWords("dns-provider") is not [var name, ..])
        {
            return null;
        }

        var hash = SHA256.HashData(File.ReadAllBytes(Path.Combine(folder, "dns-env")));
        return $"{name}-{Convert.ToHexStringLower(hash)[..6]}";
    }

    private string[] ReadWords(string name) => Read(name).Split([' ', '\t', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries);

    private string Read(string name) => File.ReadAllText(Path.Combine(folder, name));
}

using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Pryvd.Identity;

/// <summary>
/// Checks a PEM text that contains a certificate, its chain and its key, so that errors are found before a web server loads it.
/// </summary>
public static class ServerPem
{
    private const string RsaOid = "1.2.840.113549.1.1.1";
    private const string EcOid = "1.2.840.10045.2.1";

    /// <summary>
    /// Minimum size of an RSA key. OpenSSL refuses shorter keys at the default security level of current Linux distributions.
    /// </summary>
    private const int MinRsaBits = 2048;

    /// <summary>Returns why a web server could not use the text, or null if it can.</summary>
    public static string? Validate(string pem)
    {
        var chain = new X509Certificate2Collection();
        try
        {
            chain.ImportFromPem(pem);
            if (chain.Count == 0)
            {
                return "the file contains no certificate";
            }

            return chain.Count == pem.AsSpan().Count("-----BEGIN CERTIFICATE-----")
                ? ValidateKey(pem, chain[0])
                : "one of its certificates is incomplete";
        }
        catch (CryptographicException)
        {
            return "one of its certificates is damaged";
        }
        finally
        {
            chain.ToList().ForEach(certificate => certificate.Dispose());
        }
    }

    private static string? ValidateKey(string pem, X509Certificate2 certificate)
    {
        if (!pem.Contains("PRIVATE KEY-----", StringComparison.Ordinal))
        {
            return "the file contains no private key";
        }

        if (pem.Contains("ENCRYPTED ", StringComparison.Ordinal) || pem.Contains(",ENCRYPTED", StringComparison.Ordinal))
        {
            return "its private key is encrypted";
        }

        using var rsa = certificate.GetRSAPublicKey();
        if (rsa is { KeySize: < MinRsaBits })
        {
            return $"its RSA key has fewer than {MinRsaBits} bits";
        }

        if (certificate.GetKeyAlgorithm() is not (RsaOid or EcOid))
        {
            return "its key is neither RSA nor ECDSA, which browsers require";
        }

        try
        {
            using var pair = X509Certificate2.CreateFromPem(pem, pem);
            return null;
        }
        catch (Exception mismatch) when (mismatch is CryptographicException or ArgumentException)
        {
            return "its private key does not belong to its first certificate";
        }
    }
}

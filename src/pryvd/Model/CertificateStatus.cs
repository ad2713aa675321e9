using System.Globalization;

namespace Pryvd.Model;

/// <summary>The result of the last certificate check for one host name.</summary>
/// <param name="State">One of the constants of this type.</param>
/// <param name="ExpiresMs">When the certificate that covers the name expires, or 0 if none does.</param>
/// <param name="Detail">The certificate authority's error, or empty.</param>
public sealed record CertificateStatus(string Host, string State, long ExpiresMs, string Detail)
{
    /// <summary>
    /// The variable in which the component 'certificates' stores a line "HOST STATE SECONDS DETAIL" for each name.
    /// </summary>
    public const string Key = "https.status";

    public const string Ok = "ok";

    /// <summary>Requests for the host name do not reach the cluster's proxies.</summary>
    public const string NotRouted = "not_routed";

    /// <summary>The name is a wildcard that is not listed in https.hosts.</summary>
    public const string Wildcard = "wildcard";

    public const string Refused = "refused";

    /// <summary>The certificate request failed for a reason unrelated to any particular host name.</summary>
    public const string Failed = "failed";

    /// <summary>Reads the variable's text. Malformed lines are skipped.</summary>
    public static IEnumerable<CertificateStatus> Parse(string text)
    {
        foreach (var line in text.Split('\n'))
        {
            var words = line.Split(' ', 4);
            if (words.Length >= 3 && uint.TryParse(words[2], NumberStyles.None, CultureInfo.InvariantCulture, out var seconds))
            {
                yield return new CertificateStatus(words[0], words[1], seconds * 1000L, words.ElementAtOrDefault(3) ?? "");
            }
        }
    }
}

using System.Globalization;

namespace Pryvd.Model;

/// <summary>The result of the last certificate check for one host name.</summary>
/// <param name="State">The result of the check, as one of the string constants defined in this type.</param>
/// <param name="ExpiresMs">Expiry time of the certificate for the host name, or 0 if there is no such certificate.</param>
/// <param name="Detail">The certificate authority's error, or empty.</param>
public sealed record CertificateStatus(string Host, string State, long ExpiresMs, string Detail)
{
    /// <summary>
    /// The key of the variable in which the 'certificates' component stores its results. The value has one line per host name, in
    /// the form "HOST STATE SECONDS DETAIL".
    /// </summary>
    public const string Key = "https.status";

    public const string Ok = "ok";

    /// <summary>Requests for the host name do not reach the cluster's proxies.</summary>
    public const string NotRouted = "not_routed";

    /// <summary>The host name is a wildcard that is not listed in the https.hosts setting.</summary>
    public const string Wildcard = "wildcard";

    public const string Refused = "refused";

    /// <summary>The host name of a namespace was not requested, to stay within the limits of the certificate authority.</summary>
    public const string Limited = "limited";

    /// <summary>The certificate request failed for a reason unrelated to any particular host name.</summary>
    public const string Failed = "failed";

    public Pryv.V1.HostCertificate ToProto() =>
        new()
        {
            Host = Host,
            State = State,
            ExpiresMs = ExpiresMs,
            Detail = Detail,
        };

    internal string ToLine() => $"{Host} {State} {ExpiresMs / 1000} {Detail}".TrimEnd();

    /// <summary>Parses the certificate statuses, one per line. Malformed lines are skipped.</summary>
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

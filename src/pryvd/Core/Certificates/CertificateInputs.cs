namespace Pryvd.Certificates;

/// <summary>The names that one of the two certificates should have, and what earlier checks have stored about it.</summary>
/// <param name="Prefix">The prefix of the certificate's variables.</param>
/// <param name="Server">The address of the certificate authority.</param>
internal sealed record CertificateInputs(string Prefix, string Server)
{
    /// <summary>The names that are requested even if they do not reach the proxies.</summary>
    public IReadOnlyList<string> Hosts { get; init; } = [];

    public IReadOnlyList<string> Routes { get; init; } = [];

    /// <summary>Identifies the DNS provider and its settings, or is null. With one, no name needs to reach the proxies.</summary>
    public string? DnsProvider { get; init; }

    public IssuedCertificate Current { get; init; } = IssuedCertificate.None;

    /// <summary>The proxies serve this certificate for the names that the current one has lost.</summary>
    public IssuedCertificate Previous { get; init; } = IssuedCertificate.None;

    public IReadOnlyList<RefusedName> Refused { get; init; } = [];

    /// <summary>After this many certificates within seven days, no name is added. Null means no limit.</summary>
    public int? MaxPerWeek { get; init; }

    /// <summary>When the recent certificates were issued, in Unix seconds.</summary>
    public IReadOnlyList<long> IssueTimes { get; init; } = [];

    public IEnumerable<string> AllHosts => Hosts.Union(Routes);

    public IEnumerable<long> IssueTimesInWeekBefore(DateTimeOffset now) =>
        IssueTimes.Where(time => time > now.AddDays(-7).ToUnixTimeSeconds());
}

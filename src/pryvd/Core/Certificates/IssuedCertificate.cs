namespace Pryvd.Certificates;

/// <summary>A certificate for the HTTPS proxies.</summary>
/// <param name="Pem">The certificate, its chain and its key.</param>
internal sealed record IssuedCertificate(
    string Pem,
    IReadOnlyList<string> Names,
    DateTimeOffset NotBefore,
    DateTimeOffset NotAfter
)
{
    public static readonly IssuedCertificate None = new("", [], DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch);

    public static bool IsWildcard(string host) => host.StartsWith('*');

    /// <summary>Returns the only wildcard that covers the name. It stands for exactly one label.</summary>
    public static string WildcardFor(string host) => $"*.{host.Split('.', 2).ElementAtOrDefault(1)}";

    public bool Covers(string host) => Names.Intersect([host, WildcardFor(host)], StringComparer.OrdinalIgnoreCase).Any();

    /// <summary>Whether two thirds of the lifetime have passed.</summary>
    public bool IsDue(DateTimeOffset now) => (NotAfter - now) <= (NotAfter - NotBefore) / 3;
}

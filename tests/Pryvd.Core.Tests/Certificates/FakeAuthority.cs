using System.Globalization;
using Pryvd.Certificates;
using Pryvd.Model;

namespace Pryvd.Tests.Certificates;

/// <summary>A cluster's variables, and an authority that answers with the errors that lego prints.</summary>
internal sealed class FakeAuthority : ICertificateTools
{
    private readonly Dictionary<string, string> _variables = [];
    private readonly Dictionary<string, IssuedCertificate> _certificates = [];
    private List<string> _orders = [];

    public DateTimeOffset Now { get; set; } = DateTimeOffset.FromUnixTimeSeconds(1_800_000_000);

    public DateTimeOffset? RenewalTime { get; set; }

    public bool KnowsAccount { get; set; } = true;

    public HashSet<string> Refuses { get; set; } = [];

    public HashSet<string> NotRouted { get; set; } = [];

    public string? DnsProvider { get; set; }

    public Action AfterChange { get; set; } = () => { };

    /// <summary>Returns the names in each order that the check placed.</summary>
    public List<string> Check(string routes = "shop.test", string hosts = "", string previews = "")
    {
        _orders = [];
        var namespaces = Inputs("https.namespaces", previews) with
        {
            MaxPerWeek = 2,
            IssueTimes =
            [
                .. Words(Variable("https.namespaces.issued")).Select(word => long.Parse(word, CultureInfo.InvariantCulture)),
            ],
        };
        CertificateCheck.Run(Inputs("https", routes) with { Hosts = Words(hosts) }, namespaces, this, Now);
        return _orders;
    }

    public string Variable(string key) => _variables.GetValueOrDefault(key, "");

    public IEnumerable<string> HostsIn(string state) =>
        CertificateStatus.Parse(Variable(CertificateStatus.Key)).Where(name => name.State == state).Select(name => name.Host);

    /// <summary>Whether the certificate that a proxy chooses for a name of the default namespace has that name.</summary>
    public bool IsServed(string host) =>
        Stored(Words(Variable("https.previous.hosts")).Contains(host) ? "https.previous.pem" : "https.pem").Covers(host);

    public bool IsRouted(string host, int retries) => !NotRouted.Contains(host);

    public DateTimeOffset? FindRenewalTime(IssuedCertificate certificate) => RenewalTime;

    public OrderResult Order(IReadOnlyList<string> names, Challenge challenge)
    {
        _orders.Add(string.Join(' ', names));
        var error = names.Select(name => ErrorFor(name, challenge, names)).FirstOrDefault(error => error is not null);
        var certificate = error is null ? new IssuedCertificate("", names, Now, Now.AddDays(90)) : null;
        return new OrderResult(
            certificate,
            $"2027/01/15 08:00:00 [INFO] [{names[0]}] acme: Obtaining bundled SAN certificate\n{error}"
        );
    }

    public void ForgetAccount() => KnowsAccount = true;

    public void SetVariable(string key, string value)
    {
        _variables[key] = value;
        AfterChange();
    }

    public void SetCertificate(string key, IssuedCertificate certificate)
    {
        _certificates[key] = certificate;
        AfterChange();
    }

    private static string[] Words(string text) => text.Split(' ', StringSplitOptions.RemoveEmptyEntries);

    private string? ErrorFor(string name, Challenge challenge, IReadOnlyList<string> names) =>
        (name, challenge) switch
        {
            _ when !KnowsAccount => "acme:error:accountDoesNotExist",
            _ when Refuses.Contains(name) => $"[{name}] acme:error:unauthorized",
            ("shop.test", Challenge.Dns) or ("internal.test", Challenge.Http) => $"[{name}] acme:error:connection",
            ("new.limited.test", _) => "acme:error:rateLimited :: too many certificates for \"limited.test\"",
            ("caa.test", _) => string.Join(
                '\n',
                names.Select(other => $"[{other}] POST :: /finalize/1 :: acme:error:caa :: \"caa.test\"")
            ),
            _ => null,
        };

    private IssuedCertificate Stored(string key) => _certificates.GetValueOrDefault(key, IssuedCertificate.None);

    private CertificateInputs Inputs(string prefix, string routes) =>
        new(prefix, "https://authority.test")
        {
            DnsProvider = DnsProvider,
            Routes = Words(routes),
            Current = Stored($"{prefix}.pem"),
            Previous = Stored($"{prefix}.previous.pem"),
            Refused = [.. RefusedName.Parse(Variable($"{prefix}.backoff"))],
        };
}

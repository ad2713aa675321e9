using Pryvd.Model;

namespace Pryvd.Certificates;

/// <summary>Orders and installs one certificate, if it lacks a name or is due.</summary>
internal sealed class CertificateRenewal(CertificateInputs inputs, ICertificateTools tools, DateTimeOffset now)
{
    private const int MaxCommonNameLength = 64;

    private readonly NameSelection _selection = new(inputs, tools, now);
    private IssuedCertificate _previous = inputs.Previous;
    private bool _hasRegisteredAgain;

    public IssuedCertificate Current { get; private set; } = inputs.Current;

    /// <summary>Each round excludes at least one name, so the loop ends.</summary>
    public void Run()
    {
        for (var names = _selection.Select(); NeedsOrder(names); names = _selection.Select())
        {
            if (_selection.ExcludeWaiting(names))
            {
                continue;
            }

            var order = Order([.. names.OrderBy(name => name.Length > MaxCommonNameLength)]);
            if (order.Certificate is { } issued)
            {
                _selection.RecordSuccess(names);
                Install(issued);
                return;
            }

            if (!_selection.RecordFailure(names, order))
            {
                return;
            }
        }
    }

    /// <summary>Stores the backoff, and the names that still need the previous certificate.</summary>
    public void Save()
    {
        tools.SetVariable($"{inputs.Prefix}.backoff", string.Join('\n', _selection.Refused.Select(name => name.ToLine())));
        ServePrevious(host => !Current.Covers(host));
    }

    public CertificateStatus StatusOf(string host)
    {
        var served = new[] { Current, _previous }.FirstOrDefault(certificate => certificate.Covers(host), IssuedCertificate.None);
        var status = _selection.FindProblem(host) ?? new CertificateStatus(host, CertificateStatus.Ok, 0, "");
        return status with { ExpiresMs = served.NotAfter.ToUnixTimeMilliseconds() };
    }

    private bool NeedsOrder(List<string> names) =>
        names.Count > 0 && (!names.TrueForAll(Current.Covers) || Current.IsDue(now) || tools.FindRenewalTime(Current) <= now);

    private OrderResult Order(List<string> names)
    {
        var (first, second) = inputs.DnsProvider is null ? (Challenge.Http, Challenge.Dns) : (Challenge.Dns, Challenge.Http);
        var order = tools.Order(names, first);
        if (order.IsAccountUnknown && !_hasRegisteredAgain)
        {
            _hasRegisteredAgain = true;
            tools.ForgetAccount();
            order = tools.Order(names, first);
        }

        var failed = order.FailedChallenges;
        if (order.Certificate is not null || failed.Count == 0 || failed.Any(IssuedCertificate.IsWildcard))
        {
            return order;
        }

        // A name beside a wildcard may be delegated for DNS challenges, and not be reachable over HTTP. A name that reaches the
        // proxies may be in a zone that the DNS provider does not have.
        var mayWork =
            second == Challenge.Dns
                ? names.Exists(IssuedCertificate.IsWildcard)
                : failed.Any(name => tools.IsRouted(name, retries: 0));

        // If the second order fails too, the errors of the first one count.
        return mayWork ? order with { Certificate = tools.Order(names, second).Certificate } : order;
    }

    private void Install(IssuedCertificate issued)
    {
        if (inputs.AllHosts.Any(host => Current.Covers(host) && !issued.Covers(host)))
        {
            _previous = Current;
            tools.SetCertificate($"{inputs.Prefix}.previous.pem", _previous);
        }

        // While the certificate changes, the previous one serves each name that the old or the new one lacks.
        ServePrevious(host => !Current.Covers(host) || !issued.Covers(host));
        Current = issued;
        tools.SetCertificate($"{inputs.Prefix}.pem", issued);
        if (inputs.MaxPerWeek is not null)
        {
            tools.SetVariable(
                $"{inputs.Prefix}.issued",
                string.Join(' ', inputs.IssueTimesInWeekBefore(now).Append(now.ToUnixTimeSeconds()))
            );
        }
    }

    private void ServePrevious(Func<string, bool> needsIt) =>
        tools.SetVariable(
            $"{inputs.Prefix}.previous.hosts",
            string.Join(' ', inputs.AllHosts.Where(needsIt).Where(_previous.Covers))
        );
}

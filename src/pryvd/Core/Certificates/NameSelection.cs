using System.Globalization;
using Pryvd.Model;

namespace Pryvd.Certificates;

/// <summary>Chooses the names of the next order, and records why the others are left out.</summary>
internal sealed class NameSelection(CertificateInputs inputs, ICertificateTools tools, DateTimeOffset now)
{
    private const int MaxNames = 100;

    /// <summary>A name that has a certificate does not lose it because it was unreachable for a moment.</summary>
    private const int RetriesOfCoveredName = 4;

    private readonly Dictionary<string, CertificateStatus> _problems = [];
    private readonly HashSet<string> _routed = [.. inputs.Hosts];
    private readonly List<RefusedName> _refused = [.. inputs.Refused.Where(name => inputs.AllHosts.Contains(name.Host))];

    public IReadOnlyList<RefusedName> Refused => _refused;

    public CertificateStatus? FindProblem(string host) => _problems.GetValueOrDefault(host);

    /// <summary>Returns the names that can still get a certificate. Those that the current certificate has come first.</summary>
    public List<string> Select()
    {
        var wildcards = inputs.DnsProvider is null ? [] : inputs.Routes.Where(IssuedCertificate.IsWildcard);
        var hosts = inputs.Hosts.Union(wildcards).Except(_problems.Keys).ToList();

        // An authority refuses names that a wildcard in the same order covers.
        var routes = inputs.Routes.Where(route => !hosts.Contains(IssuedCertificate.WildcardFor(route)));
        var wanted = hosts.Union(routes).Except(_problems.Keys).ToList().FindAll(CheckRoute);
        var isWeekFull = inputs.IssueTimesInWeekBefore(now).Count() >= inputs.MaxPerWeek;
        List<string> names = [];
        foreach (var host in wanted.OrderByDescending(inputs.Current.Covers))
        {
            if (isWeekFull && !inputs.Current.Covers(host))
            {
                Exclude(
                    host,
                    CertificateStatus.Limited,
                    $"the namespaces have had {inputs.MaxPerWeek} new certificates within a week"
                );
            }
            else if (names.Count == MaxNames)
            {
                Exclude(host, CertificateStatus.Limited, $"the certificate already has {MaxNames} names");
            }
            else
            {
                names.Add(host);
            }
        }

        return names;
    }

    /// <summary>Excludes the names whose backoff has not ended. Returns whether there were any.</summary>
    public bool ExcludeWaiting(List<string> names)
    {
        var waiting = _refused.FindAll(name =>
            names.Contains(name.Host) && name.IsWaiting(now) && name.Circumstances == CircumstancesOf(name.Host)
        );
        foreach (var name in waiting)
        {
            var time = name.NextAttempt.ToString("yyyy-MM-dd HH:mm", CultureInfo.InvariantCulture);
            var hint = $"not requested again before {time} UTC; 'pryvd var delete {inputs.Prefix}.backoff' ends the wait";
            Exclude(name.Host, CertificateStatus.Refused, $"{name.Error} ({hint})");
        }

        return waiting.Count > 0;
    }

    public void RecordSuccess(List<string> names) => _refused.RemoveAll(name => names.Contains(name.Host));

    /// <summary>Excludes the names that may have caused the failure. Returns false if another order is pointless.</summary>
    public bool RecordFailure(List<string> names, OrderResult order)
    {
        var refused = names.FindAll(host => order.FindError(host) is not null);
        if (refused.Count > 0)
        {
            refused.ForEach(host => Refuse(host, order.FindError(host)!));
            return true;
        }

        // The error names no host. A new name may have caused it, so the certificate is still renewed for the names that it has.
        var added = names.FindAll(host => !inputs.Current.Covers(host));
        var suspects = added.Count > 0 ? added : names;
        suspects.ForEach(host => Exclude(host, CertificateStatus.Failed, order.LastError));
        return added.Count > 0;
    }

    private void Refuse(string host, string error)
    {
        var failures = 1 + (_refused.Find(name => name.Host == host)?.Failures ?? 0);
        _refused.RemoveAll(name => name.Host == host);
        _refused.Add(new RefusedName(host, failures, now + RefusedName.DelayAfter(failures), CircumstancesOf(host), error));
        Exclude(host, CertificateStatus.Refused, error);
    }

    private bool CheckRoute(string host)
    {
        if (inputs.DnsProvider is not null || _routed.Contains(host))
        {
            return true;
        }

        var isCovered = inputs.Current.Covers(host);
        if (IssuedCertificate.IsWildcard(host))
        {
            Exclude(host, isCovered ? CertificateStatus.Ok : CertificateStatus.Wildcard);
            return false;
        }

        if (!tools.IsRouted(host, isCovered ? RetriesOfCoveredName : 0))
        {
            Exclude(host, CertificateStatus.NotRouted);
            return false;
        }

        _routed.Add(host);
        return true;
    }

    private string CircumstancesOf(string host) =>
        $"{inputs.DnsProvider ?? (tools.IsRouted(host, retries: 0) ? "routed" : "not_routed")},{inputs.Server}";

    private void Exclude(string host, string state, string detail = "") =>
        _problems[host] = new CertificateStatus(host, state, 0, detail);
}

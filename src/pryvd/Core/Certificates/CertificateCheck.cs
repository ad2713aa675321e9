using Pryvd.Model;

namespace Pryvd.Certificates;

/// <summary>One run of the component 'certificates'. docs/reference/https.md describes its rules.</summary>
internal static class CertificateCheck
{
    /// <summary>Renews the certificate of the default namespace first, so that the other namespaces cannot delay it.</summary>
    public static List<CertificateStatus> Run(
        CertificateInputs main,
        CertificateInputs namespaces,
        ICertificateTools tools,
        DateTimeOffset now
    )
    {
        var first = new CertificateRenewal(main, tools, now);
        first.Run();
        first.Save();

        bool IsCoveredByFirst(string host) =>
            first.Current.Covers(host) && first.StatusOf(IssuedCertificate.WildcardFor(host)).State != CertificateStatus.Refused;

        var hostsOfFirst = main.AllHosts.Order(StringComparer.Ordinal).Union(namespaces.Routes.Where(IsCoveredByFirst)).ToList();
        var otherHosts = namespaces.Routes.Except(hostsOfFirst).ToList();
        var second = new CertificateRenewal(namespaces with { Routes = otherHosts }, tools, now);
        second.Run();
        tools.SetVariable($"{namespaces.Prefix}.hosts", string.Join(' ', otherHosts.Where(second.Current.Covers)));
        second.Save();

        List<CertificateStatus> statuses = [.. hostsOfFirst.Select(first.StatusOf), .. otherHosts.Select(second.StatusOf)];
        tools.SetVariable(CertificateStatus.Key, string.Join('\n', statuses.Select(status => status.ToLine())));
        return statuses;
    }
}

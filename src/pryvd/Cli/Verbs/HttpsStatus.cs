using System.Text.Json.Nodes;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Cli.Verbs;

internal static class HttpsStatus
{
    /// <summary>The state of a host name whose certificate has not been checked yet.</summary>
    private const string Pending = "pending";

    public static Verb Create(GlobalOptions globals) =>
        new Verb("status", "Show each host name with its DNS addresses, certificate and expiry", "pryvd https status").WithAction(
            globals,
            async call =>
            {
                var status = await StatusAsync(call);
                var names = await NamesAsync(call, status);
                var cluster = await DelegatedName.TryReadAsync(call);
                var resolved = await Task.WhenAll(names.Select(name => DelegatedName.ResolveAsync(name.Host, call.Stop)));
                var rows = names
                    .Zip(resolved, (name, found) =>
                        (Name: name, found.Addresses, Loss: DelegatedName.Judge(cluster, found.Canonical, found.Addresses))
                    )
                    .ToList();
                var table = new TextTable("NAME", "DNS", "CERTIFICATE", "EXPIRES", "FAILS OVER", "NOTE");
                foreach (var (name, found, (verdict, reason)) in rows)
                {
                    var dns = found.Length == 0 ? "none" : string.Join(", ", found);
                    var note = string.Join("; ", new[] { Note(name), reason }.Where(text => text.Length > 0));
                    table.Row(name.Host, dns, Certificate(call, name), call.Output.Time(name.ExpiresMs), verdict, note);
                }

                var (proxies, healthy) = (status.Proxies, status.HealthyProxies);
                var json = new JsonObject
                {
                    ["names"] = JsonText.Array(rows, row => ToJson(call, row.Name, row.Addresses, row.Loss.Verdict)),
                    ["proxies"] = proxies,
                    ["healthy_proxies"] = healthy,
                };
                call.Output.Print(json, table, "there are no host names; components declare them under 'routes'.");
                if (cluster.Nodes.Count > 1 && rows.Exists(row => row.Loss is ("no", "")))
                {
                    var remedy =
                        cluster.Zone.Length > 0 ? "'pryvd dns status' lists the records to use" : "see 'pryvd dns enable --help'";
                    Report.Note(
                        call.Terminal,
                        $"a name with the address of a node keeps sending visitors there when the node dies; {remedy}."
                    );
                }

                if (healthy < proxies)
                {
                    Report.Note(call.Terminal, $"{healthy} of {proxies} proxies are healthy; see 'pryvd status'.");
                }
            }
        );

    private static async Task<GetHttpsStatusReply> StatusAsync(Call call)
    {
        try
        {
            return await ReadAsync(call);
        }
        catch (RpcException missing) when (missing.StatusCode == StatusCode.NotFound)
        {
            throw new CliException(ExitCode.NotFound, "HTTPS is not enabled.", "enable it with 'pryvd https enable EMAIL'");
        }
    }

    private static Task<GetHttpsStatusReply> ReadAsync(Call call) =>
        call.Read(options => call.Daemon.Routes.GetHttpsStatusAsync(new GetHttpsStatusRequest(), options));

    /// <summary>
    /// Returns the host names from the last certificate check, plus the host names of any routes added since then.
    /// </summary>
    private static async Task<List<CertificateStatus>> NamesAsync(Call call, GetHttpsStatusReply status)
    {
        var routes = await call.Read(options => call.Daemon.Routes.ListRoutesAsync(new ListRoutesRequest(), options));
        return
        [
            .. status
                .Certificates.Select(name => new CertificateStatus(name.Host, name.State, name.ExpiresMs, name.Detail))
                .Concat(routes.Routes.Select(route => new CertificateStatus(HostPattern.ToWildcard(route.Host), Pending, 0, "")))
                .DistinctBy(name => name.Host)
                .OrderBy(name => name.Host, StringComparer.Ordinal),
        ];
    }

    private static string Certificate(Call call, CertificateStatus name)
    {
        if (name.ExpiresMs == 0)
        {
            return "none";
        }

        return name.ExpiresMs > call.Terminal.Clock.GetUtcNow().ToUnixTimeMilliseconds() ? "valid" : "expired";
    }

    public static string Note(CertificateStatus name) =>
        name.State switch
        {
            CertificateStatus.Ok => "",
            Pending => "not checked yet; see 'pryvd logs certificates'",
            CertificateStatus.NotRouted => "does not reach the proxies; point its DNS record to a node, and open port 80",
            CertificateStatus.Wildcard =>
                "a wildcard needs a DNS provider, or a delegated name and an entry in https.hosts; see https.md",
            CertificateStatus.Refused => $"refused by the certificate authority: {name.Detail}",
            CertificateStatus.Limited => $"not requested, because {name.Detail}; a wildcard certificate has no such limit",
            _ => $"the request failed: {name.Detail}",
        };

    private static JsonObject ToJson(Call call, CertificateStatus name, string[] addresses, string failsOver) =>
        new()
        {
            ["name"] = name.Host,
            ["addresses"] = JsonText.Array(addresses, address => JsonValue.Create(address)),
            ["certificate"] = Certificate(call, name),
            ["expires"] = Times.Rfc3339(name.ExpiresMs),
            ["fails_over"] = failsOver,
            ["state"] = name.State,
            ["detail"] = JsonText.OrNull(name.Detail),
        };
}

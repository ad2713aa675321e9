using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Model.Components;

namespace Pryvd.Cli.Client;

/// <summary>Reads the cluster's public addresses, and words the records that the operator's DNS provider needs.</summary>
internal static class DelegatedName
{
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(3);

    public static Task<GetPublicAddressesReply> ReadAsync(Call call, bool checkEnable = false) =>
        call.Read(options =>
            call.Daemon.Routes.GetPublicAddressesAsync(new GetPublicAddressesRequest { CheckEnable = checkEnable }, options)
        );

    /// <summary>Returns an empty reply if the node is too old, or the credential is limited to a namespace.</summary>
    public static async Task<GetPublicAddressesReply> TryReadAsync(Call call)
    {
        try
        {
            return await call.Once(options =>
                call.Daemon.Routes.GetPublicAddressesAsync(new GetPublicAddressesRequest(), options)
            );
        }
        catch (Exception failure) when (failure is RpcException or CliException)
        {
            return new GetPublicAddressesReply();
        }
    }

    /// <summary>Names the records to change after nodes have joined or left.</summary>
    public static async Task NoteChangesAsync(Call call, GetPublicAddressesReply before, IReadOnlyCollection<string> added)
    {
        if (before.Zone.Length == 0)
        {
            return;
        }

        // A node becomes a name server a moment after it has joined.
        var after = await TryReadAsync(call);
        for (var attempt = 0; attempt < 20 && AwaitsServer(after, added); attempt++)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(500), call.Terminal.Clock, call.Stop);
            after = await TryReadAsync(call);
        }

        var (old, current) = (Records(before).ToList(), Records(after).ToList());
        List<string> changes =
        [
            .. current.Except(old).Select(record => $"add {record}"),
            .. old.Except(current).Select(record => $"delete {record}"),
        ];
        if (after.Zone.Length == 0)
        {
            Report.Note(
                call.Terminal,
                $"the name servers of {before.Zone} may have changed; 'pryvd dns status' lists their records."
            );
        }
        else
        {
            changes.ForEach(change => Report.Note(call.Terminal, $"at your DNS provider, {change}"));
        }
    }

    public static IEnumerable<string> Records(GetPublicAddressesReply reply) =>
        reply.Nodes.SelectMany(node => node.ParentRecords);

    /// <summary>Returns the CNAME records for the host names of routes, and for the challenges of wildcards.</summary>
    public static async Task<List<string>> AliasesAsync(Call call, string zone)
    {
        var routes = await call.Read(options => call.Daemon.Routes.ListRoutesAsync(new ListRoutesRequest(), options));
        var extra = await FrontDoorState.VariableAsync(call, "https.hosts") ?? "";
        var hosts = routes
            .Routes.Select(route => HostPattern.ToWildcard(route.Host))
            .Concat(extra.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Distinct()
            .Where(host => !IsIn(zone, host))
            .Order(StringComparer.Ordinal)
            .ToList();

        // A name above the zone has other records, such as NS, and so cannot be an alias.
        return
        [
            .. hosts.Where(host => host.Count('.') > 1 && !IsIn(host, zone)).Select(host => $"{host}. CNAME {zone}."),
            .. hosts.Where(host => host[0] == '*').Select(host => $"_acme-challenge{host[1..]}. CNAME _acme-challenge.{zone}."),
        ];
    }

    public static JsonObject ToJson(GetPublicAddressesReply reply, List<string> aliases) =>
        new()
        {
            ["name"] = reply.Zone,
            ["problem"] = JsonText.OrNull(reply.Problem),
            ["nodes"] = JsonText.Array(reply.Nodes, node => new JsonObject
            {
                ["name"] = node.Node,
                ["addresses"] = JsonText.Array(node.Addresses, address => JsonValue.Create(address)),
                ["proxy"] = JsonText.OrNull(node.Proxy),
                ["name_server"] = node.ParentRecords.Count > 0,
            }),
            ["records"] = JsonText.Array(Records(reply).Concat(aliases), record => JsonValue.Create(record)),
            ["project_names"] = JsonText.Array(reply.ProjectNames, name => JsonValue.Create(name)),
        };

    public static IEnumerable<string> Instructions(GetPublicAddressesReply reply, List<string> aliases) =>
        [
            "Your DNS provider needs these records:",
            .. Records(reply).Concat(aliases).Select(record => $"  {record}"),
            $"Any other host name gets a CNAME record to {reply.Zone}. Names below it need none.",
            .. reply.ProjectNames.Select(name => $"{name} leads to the project with its own proxy."),
        ];

    /// <summary>Resolves a host name on this computer. Returns no addresses on failure.</summary>
    public static async Task<(string Canonical, string[] Addresses)> ResolveAsync(string host, CancellationToken stop)
    {
        try
        {
            var entry = await Dns.GetHostEntryAsync(HostPattern.Example(host), stop).WaitAsync(LookupTimeout, stop);
            return (
                entry.HostName.TrimEnd('.').ToLowerInvariant(),
                [.. entry.AddressList.Select(address => address.ToString()).Distinct().Order(StringComparer.Ordinal)]
            );
        }
        catch (Exception failure) when (failure is SocketException or TimeoutException or ArgumentException)
        {
            return (host, []);
        }
    }

    /// <summary>Says whether visitors of a name would survive the loss of a machine: yes, no or unknown, with the reason.</summary>
    public static (string Verdict, string Reason) Judge(GetPublicAddressesReply cluster, string canonical, string[] addresses)
    {
        var nodes = cluster.Nodes.Where(node => node.Addresses.Intersect(addresses).Any()).ToList();
        if (nodes.Find(node => node.Proxy == "witness") is { } witness)
        {
            return ("no", $"a record points to the witness {witness.Node}, which runs no proxy");
        }

        if (nodes.Count == 0)
        {
            return ("unknown", "");
        }

        if (cluster.Zone.Length > 0 && IsIn(cluster.Zone, canonical))
        {
            var hasProxies =
                cluster.ProjectNames.Any(name => IsIn(name, canonical))
                || cluster.Nodes.Count(node => node.Proxy == "serving") > 1;
            return hasProxies && cluster.Nodes.Count(node => node.ParentRecords.Count > 0) > 1
                ? ("yes", "")
                : ("no", "only one machine can serve");
        }

        // Without a zone, the leader checks the proxies only for a command, which may well maintain these records.
        return cluster.Checked && cluster.Zone.Length == 0 ? ("unknown", "") : ("no", "");
    }

    private static bool IsIn(string zone, string host) => host == zone || host.EndsWith($".{zone}", StringComparison.Ordinal);

    private static bool AwaitsServer(GetPublicAddressesReply reply, IReadOnlyCollection<string> added) =>
        reply.Nodes.Count(node => node.ParentRecords.Count > 0) < Model.Networking.PublicZone.MaxServers
        && reply.Nodes.Any(node =>
            added.Contains(node.Node) && node is { ParentRecords.Count: 0, Addresses.Count: > 0, Proxy: not "witness" }
        );
}

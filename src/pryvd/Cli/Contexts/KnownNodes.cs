using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Hosting;

namespace Pryvd.Cli.Contexts;

/// <summary>What a context has learned about the nodes of its cluster, so that it works while one of them is down.</summary>
/// <param name="ClusterId">Empty until a node has answered.</param>
/// <param name="Last">The address that answered last. It is tried first.</param>
/// <param name="Logins">The ssh address of each node that the user has named or that has answered, by node name.</param>
/// <param name="Hosts">The host at which its peers reach each member, by node name.</param>
internal sealed record KnownNodes(
    string ClusterId,
    string Last,
    ImmutableSortedDictionary<string, string> Logins,
    ImmutableSortedDictionary<string, string> Hosts
)
{
    private const int MaxCandidates = 9;

    private static readonly ImmutableSortedDictionary<string, string> Empty = ImmutableSortedDictionary.Create<string, string>(
        StringComparer.Ordinal
    );

    public static readonly KnownNodes None = new("", "", Empty, Empty);

    public IEnumerable<string> Names => Logins.Keys.Union(Hosts.Keys).Order(StringComparer.Ordinal);

    /// <summary>Returns the addresses to try, in order.</summary>
    /// <param name="saved">The address with which the context was added.</param>
    public IReadOnlyList<ContextAddress> Candidates(ContextAddress saved)
    {
        var unvisited = Hosts.Where(node => !Logins.ContainsKey(node.Key)).ToList();
        var guesses = unvisited.Select(node => HostLike(saved, node.Key)).Concat(unvisited.Select(node => node.Value));
        IEnumerable<string> all =
        [
            Last,
            saved.ToString(),
            .. Logins.Values,
            .. guesses.OfType<string>().Select(host => (saved with { Host = host }).ToString()),
        ];
        return [.. all.Select(ContextAddress.Parse).OfType<ContextAddress>().Distinct().Take(MaxCandidates)];
    }

    /// <summary>Returns this record with the status that the node at <paramref name="address"/> has reported.</summary>
    public KnownNodes Learn(ContextAddress address, StatusReply status)
    {
        var learned = this with { ClusterId = status.ClusterId, Logins = Logins.SetItem(status.Node, address.ToString()) };
        if (!status.Quorum)
        {
            // The member list of a node without a quorum may be outdated.
            return learned;
        }

        var hosts = Empty.SetItems(
            from member in status.Members
            let peer = HostAndPort.Parse(member.Address, DaemonOptions.DefaultPeerPort)
            where peer is not null
            select KeyValuePair.Create(member.Name, peer.Host)
        );

        // The status does not name observers, so a login can be recognized as obsolete only in a cluster without them.
        var removed = learned.Logins.Keys.Where(name => status.Observers == 0 && !hosts.ContainsKey(name));
        return learned with
        {
            Last = address.ToString(),
            Logins = learned.Logins.RemoveRange(removed),
            Hosts = hosts,
        };
    }

    public JsonObject ToJson() =>
        new()
        {
            ["cluster_id"] = ClusterId,
            ["last"] = Last,
            ["logins"] = Formatting.JsonText.Map(Logins),
            ["hosts"] = Formatting.JsonText.Map(Hosts),
        };

    public static KnownNodes FromJson(JsonNode json) =>
        new(json["cluster_id"]!.GetValue<string>(), json["last"]!.GetValue<string>(), Map(json["logins"]!), Map(json["hosts"]!));

    private static ImmutableSortedDictionary<string, string> Map(JsonNode json) =>
        Empty.SetItems(json.AsObject().Select(item => KeyValuePair.Create(item.Key, item.Value!.GetValue<string>())));

    /// <summary>
    /// If the user reaches node n1 as n1.example, returns n2.example for node n2. Such a name is more likely than an IP address
    /// to be reachable from outside and to match the user's ssh configuration.
    /// </summary>
    private string? HostLike(ContextAddress saved, string node)
    {
        var label = saved.Host!.Split('.')[0];
        return Names.Contains(label) ? node + saved.Host[label.Length..] : null;
    }
}

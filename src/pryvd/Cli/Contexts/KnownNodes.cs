using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Hosting;

namespace Pryvd.Cli.Contexts;

/// <summary>The cached node addresses of a cluster, which let the CLI connect while one node is down.</summary>
/// <param name="ClusterId">The id of the cluster. Empty until a node has responded.</param>
/// <param name="Last">The address that responded last. It is tried first.</param>
/// <param name="Logins">The ssh addresses that the user specified or that have responded, by node name.</param>
/// <param name="Hosts">The host that each member advertises to its peers, by node name.</param>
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
    /// <param name="saved">The address that the user saved for this cluster.</param>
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

    /// <summary>Returns the addresses at which one node may be reached, in order.</summary>
    /// <param name="saved">The address that the user saved for this cluster.</param>
    public IReadOnlyList<ContextAddress> CandidatesFor(ContextAddress saved, string node)
    {
        string?[] guesses = [HostLike(saved, node), Hosts.GetValueOrDefault(node)];
        IEnumerable<string> all =
        [
            Logins.GetValueOrDefault(node, ""),
            .. guesses.OfType<string>().Select(host => (saved with { Host = host }).ToString()),
        ];
        return [.. all.Select(ContextAddress.Parse).OfType<ContextAddress>().Distinct()];
    }

    /// <summary>Returns this record updated from the status reply of the node at <paramref name="address"/>.</summary>
    public KnownNodes Learn(ContextAddress address, StatusReply status)
    {
        var learned = this with { ClusterId = status.ClusterId, Logins = Logins.SetItem(status.Node, address.ToString()) };
        if (!status.Quorum)
        {
            // Do not update the list of nodes, because the member list of a node without a quorum may be outdated.
            return learned;
        }

        var hosts = Empty.SetItems(
            from member in status.Members
            let peer = HostAndPort.Parse(member.Address, DaemonOptions.DefaultPeerPort)
            where peer is not null
            select KeyValuePair.Create(member.Name, peer.Host)
        );

        // Forget the ssh addresses of removed nodes. Skip this if the cluster has observer nodes: the status reply does not list
        // them, so they would look removed.
        var removed = learned.Logins.Keys.Where(name => status.Observers == 0 && !hosts.ContainsKey(name));
        return learned with { Last = address.ToString(), Logins = learned.Logins.RemoveRange(removed), Hosts = hosts };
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
    /// Guesses a node's host name from the saved address: if node n1 is n1.example, node n2 is n2.example. A host name is
    /// preferred to an IP address, because it is more likely to be reachable from outside the cluster and to match the user's ssh
    /// configuration.
    /// </summary>
    private string? HostLike(ContextAddress saved, string node)
    {
        var label = saved.Host!.Split('.')[0];
        return Names.Contains(label) ? node + saved.Host[label.Length..] : null;
    }
}

using System.Net;
using Pryvd.Model.Components;

namespace Pryvd.Model.Networking;

/// <summary>A node to which visitors can be sent.</summary>
/// <param name="Ipv4">The public address, or empty.</param>
/// <param name="IsWithdrawn">Whether planned work is taking the node out of service. Never true for all nodes of a list.</param>
internal sealed record PublicNode(Node Node, string Ipv4, string Ipv6, bool IsWithdrawn = false)
{
    public const string Ipv4Tag = "public.ipv4";
    public const string Ipv6Tag = "public.ipv6";

    /// <summary>Each name server checks each of these nodes, and their addresses must fit into one answer.</summary>
    private const int MaxNodes = 8;

    public IEnumerable<string> Addresses => new[] { Ipv4, Ipv6 }.Where(address => address.Length > 0);

    private bool IsLeaving =>
        (Node.PreviousState ?? Node.State) is NodeState.Draining or NodeState.Maintenance or NodeState.Decommissioning;

    public static PublicNode Of(Node node) =>
        new(node, AddressOf(node, Ipv4Tag, isIpv6: false), AddressOf(node, Ipv6Tag, isIpv6: true));

    /// <summary>
    /// Returns the nodes of the instances that have a public address. Nodes with a tag for it come first. The order does not depend
    /// on the nodes' health, and a node that joins comes last.
    /// </summary>
    public static List<PublicNode> Of(ClusterState state, IEnumerable<Assignment> assignments)
    {
        var nodes = assignments
            .Select(assignment => state.Nodes.Find(assignment.Node))
            .OfType<Node>()
            .Where(node => !node.IsRemoved)
            .DistinctBy(node => node.Id)
            .OrderBy(node => !node.EffectiveTags.Has(Ipv4Tag) && !node.EffectiveTags.Has(Ipv6Tag))
            .Select(Of)
            .Where(node => node.Addresses.Any())
            .Take(MaxNodes)
            .ToList();
        return nodes.TrueForAll(node => node.IsLeaving || node.Node.IsUnresponsive)
            ? nodes
            : nodes.ConvertAll(node => node with { IsWithdrawn = node.IsLeaving });
    }

    /// <summary>Returns an error message, or null if the tags for public addresses are valid.</summary>
    public static string? Validate(IReadOnlyDictionary<string, string> tags) =>
        Validate(tags, Ipv4Tag, isIpv6: false, "203.0.113.5") ?? Validate(tags, Ipv6Tag, isIpv6: true, "2001:db8::5");

    private static string? Validate(IReadOnlyDictionary<string, string> tags, string key, bool isIpv6, string example) =>
        tags.TryGetValue(key, out var text) && text != "none" && Parse(text, isIpv6).Length == 0
            ? $"The tag {key} needs an address such as {example}, or 'none'."
            : null;

    /// <summary>Visitors cannot reach the private address of a node that even the other nodes cannot reach.</summary>
    private static string AddressOf(Node node, string tag, bool isIpv6)
    {
        var isPrivate = Networking.Ipv4.Parse(node.Host) is { } address && PrivateNetwork.IsPrivate(address);
        var own = isPrivate && node.IsHidden() ? "" : node.Host;
        return Parse(node.EffectiveTags.Items.GetValueOrDefault(tag, own), isIpv6);
    }

    /// <summary>The parser would also accept "5" as an IPv4 address, and an interface after an IPv6 address.</summary>
    private static string Parse(string text, bool isIpv6) =>
        IPAddress.TryParse(text, out var address)
        && text.Contains(':') == isIpv6
        && (isIpv6 ? text.AsSpan().IndexOfAny('%', '[') < 0 : address.ToString() == text)
            ? address.ToString()
            : "";
}

using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;

namespace Pryvd.Agent.Core;

/// <summary>Describes this node, including the values that are passed to its instances.</summary>
/// <param name="RunId">Random id that changes with each start of the daemon.</param>
/// <param name="Address">Host at which peers reach this node.</param>
/// <param name="Socket">Absolute path of the daemon's socket.</param>
public sealed record AgentSelf(
    NodeId Node,
    string RunId,
    string Name,
    string Datacenter,
    string Address,
    string Socket,
    AgentPaths Paths
)
{
    /// <summary>
    /// Builds the description of a node from its record in the cluster state. Used to preview the configuration of the node's
    /// instances.
    /// </summary>
    public static AgentSelf FromNode(Node node) =>
        new(node.Id, "", node.Name, node.Datacenter, node.Host, "", new AgentPaths("/"));

    /// <summary>The IP address at which peers reach programs on this machine.</summary>
    public string Bind { get; init; } = Address;

    /// <summary>
    /// Whether the cluster's private network is available. Clients may then connect to instances directly, even if no proxy route
    /// points to them.
    /// </summary>
    public bool HasPrivateNetwork { get; init; }

    /// <summary>Path of the socket on which proxies look up which instance stores a user's data.</summary>
    public string UserLookup => $"{Socket}.users";

    /// <summary>Path of the file that makes the proxy's <c>/alive</c> fail. Its template derives the same path.</summary>
    internal string WithdrawalMarker => $"{UserLookup}.withdrawn";

    /// <summary>Name of the user that the daemon runs as.</summary>
    public string User { get; init; } = "root";

    /// <summary>Port on which the daemon accepts StatsD, or null if that is disabled.</summary>
    public int? StatsdPort { get; init; }

    /// <summary>LANG and related variables, as set for a login on this machine.</summary>
    public IReadOnlyDictionary<string, string> Locale { get; init; } = new Dictionary<string, string>();

    /// <summary>Returns this node's description, with the bind address that the given component must listen on.</summary>
    public AgentSelf For(ComponentSpec spec) =>
        HasPrivateNetwork && PrivateNetwork.ListensOnPrivateAddress(spec, Bind) ? this with { Bind = Address } : this;
}

using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using Pryv.Consensus.Membership;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Peers;
using Pryvd.Peers.Spares;

namespace Pryvd.Sessions;

/// <summary>
/// Finds out whether this node is hidden, and decides which peers get spare connections from it. Every node asks the members once.
/// A hidden node asks all nodes, and repeats the question to those that cannot connect to it.
/// </summary>
internal sealed class Reachability(ClusterSession session)
{
    /// <summary>Bounds the idle connections of a hidden node. The members come first.</summary>
    private const int MaxPeers = 100;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private volatile ImmutableDictionary<Route, SpareSupplier>? _suppliers;
    private bool _wasHidden;

    /// <summary>The recorded tag counts until all members have answered, so that a node which restarts needs no leader.</summary>
    public bool IsHidden =>
        Refusals.Any()
        || (
            Self?.IsHidden() == true
            && (_suppliers is null || Suppliers.Any(item => item.Value.Answer is null && IsMember(item.Key.Node)))
        );

    /// <summary>Whether each member that is up has been asked once.</summary>
    public bool IsKnown =>
        _suppliers is not null
        && Suppliers.All(item => item.Value.HasAsked || FindNode(item.Key.Node) is { IsUnresponsive: true });

    /// <summary>The ids of the nodes that cannot connect to this node, with the reason that each has given.</summary>
    public IEnumerable<(string Node, string Reason)> Refusals =>
        from item in Suppliers
        let reason = item.Value.Answer?.Unreachable
        where reason?.Length > 0
        select (item.Key.Node, reason!);

    private ImmutableDictionary<Route, SpareSupplier> Suppliers => _suppliers ?? ImmutableDictionary<Route, SpareSupplier>.Empty;

    private ClusterState State => session.Store.Read().State;

    private Node? Self => FindNode(session.NodeId);

    /// <summary>Returns the tags that this node must report.</summary>
    public TagSet TagsOf(Node self)
    {
        var reached = Suppliers.Where(item => item.Value.Answer is not null).Select(item => new NodeId(item.Key.Node));
        return IsHidden ? HiddenNodes.TagsOf(State, self, reached) : TagSet.Empty;
    }

    public async Task RunAsync()
    {
        using var ended = new CancellationTokenSource();
        try
        {
            var task = new PeriodicTask("supplying spare connections", Interval, _ => UpdateAsync(ended.Token));
            await session.Faults.RunWithRestartAsync(task, session.Ended);
        }
        finally
        {
            await ended.CancelAsync();
            await Task.WhenAll(Suppliers.Values.Select(supplier => supplier.DisposeAsync().AsTask()));
        }
    }

    private async Task UpdateAsync(CancellationToken ended)
    {
        var isHidden = IsHidden;
        var wanted = ListRoutes(isHidden).ToHashSet();
        var obsolete = Suppliers.Where(item => !wanted.Contains(item.Key)).ToList();
        var added = wanted.Except(Suppliers.Keys).ToDictionary(route => route, route => CreateSupplier(route, ended));
        _suppliers = Suppliers.RemoveRange(obsolete.Select(item => item.Key)).AddRange(added);
        await Task.WhenAll(obsolete.Select(item => item.Value.DisposeAsync().AsTask()));
        foreach (var supplier in Suppliers.Values)
        {
            await supplier.SupplyAsync(supplier.Answer is { } answer ? answer.Unreachable.Length > 0 : isHidden);
        }

        if (isHidden != _wasHidden)
        {
            _wasHidden = isHidden;
            session.Context.Logger.LogInformation(
                "This node is {State}",
                isHidden ? "hidden: it opens the connections that other nodes cannot open to it" : "no longer hidden"
            );
        }
    }

    private IEnumerable<Route> ListRoutes(bool isHidden)
    {
        IEnumerable<Member> members = session.Configuration.IsEmpty ? session.Context.Peers.Read() : session.Configuration.All;
        var own = session.Context.Own.Current;
        return members
            .Select(member => new Route(member.Node, member.Address, own))
            .Concat(State.Nodes.Active.Where(_ => isHidden).Select(node => new Route(node.Id.Value, node.Address, own)))
            .Where(route => route.Node != session.NodeId && !(FindNode(route.Node)?.CommandVersion < FeatureVersions.HiddenNodes))
            .DistinctBy(route => route.Node)
            .Take(MaxPeers);
    }

    private SpareSupplier CreateSupplier(Route route, CancellationToken ended) =>
        new(
            cancel => session.Channels.LinkAsync(route.Node, route.Address, PeerProtocol.Spares, cancel),
            new SpareOpening { Run = session.Context.RunId, Address = route.OwnAddress },
            PeerProtocol.LocalPortOf(session.Context.RunId),
            session.Clock,
            ended
        );

    private bool IsMember(string node) => session.Configuration.All.Any(member => member.Node == node);

    private Node? FindNode(string node) => State.Nodes.Find(new NodeId(node));

    /// <summary>An answer holds only while neither address changes.</summary>
    private sealed record Route(string Node, string Address, string OwnAddress);
}

using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using Pryv.Consensus;
using Pryv.Consensus.Core;
using Pryv.Consensus.Log;
using Pryv.Consensus.Membership;
using Pryv.Consensus.Runner;
using Pryv.Internal.V1;
using Pryvd.Peers.Addresses;
using Member = Pryv.Consensus.Membership.Member;

namespace Pryvd.Peers.Links;

/// <summary>
/// Sends Raft messages to the other members. Each member gets two connections, so that entries and snapshots never
/// delay heartbeats and votes.
/// </summary>
public sealed class PeerTransport : ITransport, IAsyncDisposable
{
    /// <summary>In messages. Raft bounds their bytes, because it limits what a member has not acknowledged.</summary>
    private const int QueueCapacity = 4096;

    private readonly LogIdentity _identity;
    private readonly OwnAddress _own;
    private readonly PeerChannels _channels;
    private readonly PeerNotices _notices;
    private readonly Func<string, string> _nameOf;
    private readonly TimeProvider _clock;
    private readonly ILogger _logger;
    private readonly Lock _gate = new();

    /// <summary>
    /// Members that are missing from this node's Raft configuration, by node id. That configuration may be outdated and lack the
    /// current leader, but this node must still be able to reply to it.
    /// </summary>
    private readonly Dictionary<string, Member> _introduced = [];
    private ImmutableArray<Member> _configured = [];
    private ImmutableDictionary<MemberId, Links> _links = ImmutableDictionary<MemberId, Links>.Empty;
    private bool _closed;

    /// <param name="identity">The cluster id, epoch and member id of this node's Raft log.</param>
    /// <param name="own">This node's address, to which peers send their replies.</param>
    /// <param name="notices">Records the errors and rejections of peers.</param>
    /// <param name="nameOf">Returns the display name for a node id.</param>
    public PeerTransport(
        LogIdentity identity,
        OwnAddress own,
        PeerChannels channels,
        PeerNotices notices,
        Func<string, string> nameOf,
        TimeProvider clock,
        ILogger logger
    ) =>
        (_identity, _own, _channels, _notices, _nameOf, _clock, _logger) = (
            identity,
            own,
            channels,
            notices,
            nameOf,
            clock,
            logger
        );

    /// <summary>Raised when a peer is in a later cluster epoch, which means that this node's log is obsolete.</summary>
    public event Action<Epoch>? NewerEpoch;

    public void Send(Message message)
    {
        if (_links.TryGetValue(message.To, out var links))
        {
            (message.IsBulk() ? links.Bulk : links.Control).Send(message);
        }
    }

    /// <summary>The round trip of the connection that carries heartbeats or their replies. Zero while it is closed.</summary>
    internal TimeSpan RoundTripTo(MemberId member) => _links.GetValueOrDefault(member)?.Control.RoundTrip ?? TimeSpan.Zero;

    /// <inheritdoc cref="OpenLink.ReadMinRoundTrip"/>
    internal TimeSpan MinRoundTripTo(MemberId member) => _links.GetValueOrDefault(member)?.Control.MinRoundTrip ?? TimeSpan.Zero;

    /// <summary>Members whose current address differs from the one in the configuration.</summary>
    public IEnumerable<PeerAddress> Moved =>
        _channels
            .Addresses.Moved.Where(observed => ConfiguredAddressOf(observed.Node) == observed.Recorded)
            .Select(observed => new PeerAddress { NodeId = observed.Node, Address = observed.Address });

    /// <summary>
    /// Called when another node connects to this node. The connection shows that the other node is reachable and waiting for
    /// messages.
    /// </summary>
    /// <param name="node">The node's id.</param>
    /// <param name="address">The address that the node reports, or empty if it reports none.</param>
    public void OnPeerConnected(string node, string address)
    {
        // Cache the reported address even if the node is not in the Raft configuration yet, because the node may be added later.
        var recorded = ConfiguredAddressOf(node);
        if (
            address.Length > 0
            && _channels.Addresses.RecordSelfReported(node, address, recorded ?? address)
            && recorded is not null
        )
        {
            _logger.LogInformation("Node {Node} is now at {Address}", _nameOf(node), address);
            Redial(node);
        }

        foreach (var links in _links.Values.Where(links => links.Node == node))
        {
            links.Control.OnPeerConnected();
            links.Bulk.OnPeerConnected();
        }
    }

    public void Update(Configuration configuration)
    {
        lock (_gate)
        {
            _configured = configuration.All;
            ReconcileLinks();
        }
    }

    /// <summary>
    /// Registers members that are missing from the local Raft configuration but need replies from this node. A new registration
    /// replaces an earlier one for the same node. The number of registrations is limited to the maximum size of a Raft
    /// configuration.
    /// </summary>
    public void Introduce(IEnumerable<Member> members)
    {
        lock (_gate)
        {
            foreach (var member in members)
            {
                EvictIfFull(member.Node);
                _introduced[member.Node] = member;
            }

            ReconcileLinks();
        }
    }

    private void EvictIfFull(string node)
    {
        if (_introduced.Count >= Configuration.MaxMembers && !_introduced.ContainsKey(node))
        {
            var evicted = _introduced.Values.FirstOrDefault(m => _configured.Any(configured => configured.Id == m.Id))
                ?? _introduced.Values.First();
            _introduced.Remove(evicted.Node);
        }
    }

    /// <summary>
    /// Opens a connection to each known member, and closes all others. Members come from the Raft configuration or were
    /// registered separately. If a member is in both, the configuration's address wins.
    /// </summary>
    private void ReconcileLinks()
    {
        if (_closed)
        {
            return;
        }

        var wanted = _configured
            .Concat(_introduced.Values)
            .Where(m => m.Id != _identity.Member)
            .DistinctBy(m => m.Id)
            .ToDictionary(m => m.Id);
        foreach (var (id, links) in _links)
        {
            if (!wanted.TryGetValue(id, out var member) || member.Address != links.Address)
            {
                _links = _links.Remove(id);
                _ = CloseAsync(links);
            }
        }

        foreach (var member in wanted.Values.Where(m => !_links.ContainsKey(m.Id)))
        {
            _links = _links.Add(member.Id, Open(member));
        }
    }

    public async ValueTask DisposeAsync()
    {
        ImmutableDictionary<MemberId, Links> links;
        lock (_gate)
        {
            _closed = true;
            (links, _links) = (_links, ImmutableDictionary<MemberId, Links>.Empty);
        }

        await Task.WhenAll(links.Values.Select(CloseAsync));
    }

    private Links Open(Member member)
    {
        Task<OpenLink> DialAsync(CancellationToken cancel) =>
            _channels.LinkAsync(member.Node, member.Address, PeerProtocol.Messages, cancel);
        LinkOpening Opening(OpenLink link) =>
            PeerProtocol.OpeningOf(_identity, link.Source is { } source ? _own.AdvertisedFor(source) : _own.Current);
        return new Links(
            member.Node,
            member.Address,
            new PeerLink(member.Node, _nameOf, DialAsync, Opening, _notices, OnAnswer, QueueCapacity, _clock, _logger),
            new PeerLink(member.Node, _nameOf, DialAsync, Opening, _notices, OnAnswer, QueueCapacity, _clock, _logger)
        );
    }

    private void OnAnswer(LinkAnswer answer)
    {
        if (answer.NewerEpoch > _identity.Epoch.Value)
        {
            NewerEpoch?.Invoke(new Epoch(answer.NewerEpoch));
        }

        foreach (var moved in answer.Moved)
        {
            if (ConfiguredAddressOf(moved.NodeId) is { } recorded)
            {
                _channels.Addresses.AddHint(moved.NodeId, moved.Address, recorded);
            }
        }
    }

    private string? ConfiguredAddressOf(string node) =>
        _configured.FirstOrDefault(member => member.Node == node && member.Id != _identity.Member)?.Address;

    /// <summary>
    /// Reopens the connections to a node whose address has changed. Otherwise a connection attempt to the previous address would
    /// take seconds to fail.
    /// </summary>
    private void Redial(string node)
    {
        lock (_gate)
        {
            foreach (var (id, links) in _links.Where(item => item.Value.Node == node && !item.Value.Control.IsOpen))
            {
                _links = _links.Remove(id);
                _ = CloseAsync(links);
            }

            ReconcileLinks();
        }
    }

    private static async Task CloseAsync(Links links)
    {
        await links.Control.DisposeAsync();
        await links.Bulk.DisposeAsync();
    }

    private sealed record Links(string Node, string Address, PeerLink Control, PeerLink Bulk);
}

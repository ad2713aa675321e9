using Grpc.Core;
using Pryv.Internal.V1;

namespace Pryvd.Peers;

/// <summary>
/// Holds the connections to the leader, and replaces them when the leader changes or they break. The requests of operators can be
/// large, so they get a connection of their own, and this node's reports never wait behind them.
/// </summary>
public sealed class ForwardLinks(PeerChannels channels) : IDisposable
{
    private readonly Lock _gate = new();
    private PeerEndpoint? _to;
    private ForwardLink? _ownCalls;
    private ForwardLink? _operatorCalls;
    private bool _closed;

    /// <exception cref="RpcException">The link broke, so the call may or may not have been executed, or the session has
    /// ended.</exception>
    /// <exception cref="TimeoutException">The leader did not answer in time.</exception>
    public Task<ForwardReply> CallAsync(PeerEndpoint leader, ForwardRequest request, CallDeadline deadline) =>
        LinkFor(leader, request).CallAsync(request, deadline);

    public void Dispose()
    {
        lock (_gate)
        {
            _closed = true;
            CloseLinks();
        }
    }

    private void CloseLinks()
    {
        _ownCalls?.Dispose();
        _operatorCalls?.Dispose();
        (_ownCalls, _operatorCalls) = (null, null);
    }

    private ForwardLink LinkFor(PeerEndpoint leader, ForwardRequest request)
    {
        lock (_gate)
        {
            if (_closed)
            {
                throw new RpcException(new Status(StatusCode.Unavailable, "this node's session has ended"));
            }

            if (_to != leader)
            {
                CloseLinks();
                _to = leader;
            }

            var isOperator = request.Method.StartsWith(PeerProtocol.PublicApi, StringComparison.Ordinal);
            ref var link = ref isOperator ? ref _operatorCalls : ref _ownCalls;
            if (link is null || link.IsBroken)
            {
                link = new ForwardLink(cancel => channels.LinkAsync(leader.Node, leader.Address, PeerProtocol.Calls, cancel));
            }

            return link;
        }
    }
}

/// <summary>A node and the address of its peer port.</summary>
public sealed record PeerEndpoint(string Node, string Address);

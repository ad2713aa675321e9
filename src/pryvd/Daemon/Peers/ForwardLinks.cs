using Grpc.Core;
using Pryv.Internal.V1;

namespace Pryvd.Peers;

/// <summary>Holds the connection to the leader, and replaces it when the leader changes or the connection breaks.</summary>
public sealed class ForwardLinks(PeerChannels channels) : IDisposable
{
    private readonly Lock _gate = new();
    private PeerEndpoint? _to;
    private ForwardLink? _link;
    private bool _closed;

    /// <exception cref="RpcException">The link broke, so the call may or may not have been executed, or the session has
    /// ended.</exception>
    /// <exception cref="TimeoutException">The leader did not answer in time.</exception>
    public Task<ForwardReply> CallAsync(PeerEndpoint leader, ForwardRequest request, CallDeadline deadline) =>
        LinkTo(leader).CallAsync(request, deadline);

    public void Dispose()
    {
        lock (_gate)
        {
            _closed = true;
            _link?.Dispose();
            _link = null;
        }
    }

    private ForwardLink LinkTo(PeerEndpoint leader)
    {
        lock (_gate)
        {
            if (_closed)
            {
                throw new RpcException(new Status(StatusCode.Unavailable, "this node's session has ended"));
            }

            if (_link is null || _link.IsBroken || _to != leader)
            {
                _link?.Dispose();
                (_link, _to) = (
                    new ForwardLink(cancel => channels.LinkAsync(leader.Node, leader.Address, PeerProtocol.Calls, cancel)),
                    leader
                );
            }

            return _link;
        }
    }
}

/// <summary>A node and the address of its peer port.</summary>
public sealed record PeerEndpoint(string Node, string Address);

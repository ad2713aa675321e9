using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Grpc.Core;
using Microsoft.AspNetCore.Connections.Features;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Api;

/// <summary>Who asks: at the other end of the local socket as the kernel says, which is asked once a connection, and over HTTP as the token says.</summary>
internal static class Caller
{
    private static readonly ConditionalWeakTable<Socket, Known> Sockets = [];

    public static Actor Of(ServerCallContext context, string node)
    {
        var features = context.GetHttpContext().Features;
        var socket = features.Get<IConnectionSocketFeature>()?.Socket;
        if (socket?.AddressFamily != AddressFamily.Unix)
        {
            return new Actor(node, -1, 0) { Remote = features.Get<RemoteCaller>()?.ToString() ?? "" };
        }

        return Sockets.GetValue(socket, static socket => new Known(PeerCredentials.Of(socket))).On(node);
    }

    private sealed class Known(PeerCredentials peer)
    {
        private Actor _actor = new("", (int)peer.Uid, peer.Pid);

        /// <summary>The same one for all calls: a node's name changes once in its life.</summary>
        public Actor On(string node)
        {
            var actor = _actor;
            return actor.Node == node ? actor : _actor = actor with { Node = node };
        }
    }
}

/// <summary>Somebody on another machine, let in by a token over TLS; a feature of the request.</summary>
/// <param name="Name">As the token's line says.</param>
/// <param name="Address">Where the request came from.</param>
/// <param name="MayOperate">Whether changes are taken, or reads alone.</param>
internal sealed record RemoteCaller(string Name, string Address, bool MayOperate)
{
    public override string ToString() => $"{Name} at {Address}";
}

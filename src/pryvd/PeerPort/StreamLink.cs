using Grpc.Core;
using Microsoft.AspNetCore.Connections;
using Pryvd.Operations.Work;
using Pryvd.Peers.Links;

namespace Pryvd.PeerPort;

/// <summary>
/// The server side of a connection that carries one data stream between the calling node and a process on this node.
/// </summary>
internal sealed class StreamLink(StreamServer streams, PeerAccess access, ConnectionContext connection) : ILinkHandler
{
    private readonly Stream _input = connection.Transport.Input.AsStream(leaveOpen: true);
    private readonly ChunkWriter _output = OutputOf(connection.Transport.Output.AsStream(leaveOpen: true));

    public async Task ReceiveAsync(CancellationToken closed)
    {
        var node = access.RequireNode(connection.Features);
        await streams.ServeAsync(node, new ChunkReader(_ => Task.FromResult(_input)), _output, closed);
    }

    private static ChunkWriter OutputOf(Stream stream) => new(_ => Task.FromResult(stream));

    public Task RejectAsync(RpcException rejection) => _output.RejectAsync(rejection);
}

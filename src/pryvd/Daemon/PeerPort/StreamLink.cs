using Grpc.Core;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Pryvd.Operations.Work;
using Pryvd.Peers.Links;

namespace Pryvd.PeerPort;

/// <summary>
/// The server side of a connection that carries one data stream between the calling node and a process on this node.
/// </summary>
internal sealed class StreamLink(StreamServer streams, PeerAccess access, ConnectionContext connection) : ILinkHandler
{
    private readonly Stream _input = connection.Transport.Input.AsStream(leaveOpen: true);

    // Write to the TLS stream directly. The connection's pipe would encrypt and send every 4 KiB separately.
    private readonly ChunkWriter _output = OutputOf(connection.Features.GetRequiredFeature<ISslStreamFeature>().SslStream);

    public async Task ReceiveAsync(CancellationToken closed)
    {
        var node = access.RequireNode(connection.Features);
        await streams.ServeAsync(node, new ChunkReader(_ => Task.FromResult(_input)), _output, closed);
    }

    private static ChunkWriter OutputOf(Stream stream) => new(_ => Task.FromResult(stream));

    public Task RejectAsync(RpcException rejection) => _output.RejectAsync(rejection);
}

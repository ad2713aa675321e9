using Grpc.Core;
using Microsoft.AspNetCore.Connections;
using Pryvd.Operations.Work;
using Pryvd.Peers.Links;

namespace Pryvd.PeerPort;

/// <summary>The receiving end of a stream, which connects the caller to a process on this node.</summary>
internal sealed class StreamLink(StreamServer streams, PeerAccess access, ConnectionContext connection) : ILinkEnd
{
    private readonly Stream _input = connection.Transport.Input.AsStream(leaveOpen: true);
    private readonly PieceWriter _output = OutputOf(connection.Transport.Output.AsStream(leaveOpen: true));

    public async Task TakeAsync(CancellationToken over)
    {
        var node = access.RequireNode(connection.Features);
        await streams.ServeAsync(node, new PieceReader(_ => Task.FromResult(_input)), _output, over);
    }

    private static PieceWriter OutputOf(Stream stream) => new(_ => Task.FromResult(stream));

    public Task RefuseAsync(RpcException refusal) => _output.RefuseAsync(refusal);
}

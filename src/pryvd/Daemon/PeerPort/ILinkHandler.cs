using Grpc.Core;

namespace Pryvd.PeerPort;

/// <summary>Handles the receiving end of one link (a non-gRPC connection between nodes).</summary>
internal interface ILinkHandler
{
    /// <summary>Processes incoming records until the other side closes the connection.</summary>
    /// <exception cref="RpcException">The link is rejected. The exception gives the reason.</exception>
    Task ReceiveAsync(CancellationToken closed);

    /// <summary>Sends the reason for a rejection to the other side.</summary>
    Task RejectAsync(RpcException rejection);
}

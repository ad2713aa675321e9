using Grpc.Core;

namespace Pryvd.PeerPort;

/// <summary>Handles the receiving end of one link.</summary>
internal interface ILinkEnd
{
    /// <summary>Processes incoming records until the other side closes the link.</summary>
    /// <exception cref="RpcException">The link is rejected. The exception gives the reason.</exception>
    Task TakeAsync(CancellationToken over);

    /// <summary>Sends the reason for a rejection to the other side.</summary>
    Task RefuseAsync(RpcException refusal);
}

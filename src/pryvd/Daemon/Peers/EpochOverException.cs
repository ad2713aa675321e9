using Grpc.Core;
using Pryv.Consensus;

namespace Pryvd.Peers;

/// <summary>The error returned to a peer that still belongs to an earlier cluster epoch.</summary>
/// <param name="newer">The cluster epoch of the node that rejected the call.</param>
public sealed class EpochOverException(Status status, Epoch newer) : RpcException(status)
{
    public Epoch Newer { get; } = newer;
}

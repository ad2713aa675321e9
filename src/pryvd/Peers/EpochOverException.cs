using Grpc.Core;
using Pryv.Consensus;

namespace Pryvd.Peers;

/// <summary>The error returned to a peer that still belongs to an earlier cluster epoch.</summary>
/// <param name="newer">The epoch of the rejecting node.</param>
public sealed class EpochOverException(Status status, Epoch newer) : RpcException(status)
{
    public Epoch Newer { get; } = newer;
}

using Grpc.Core;
using Pryv.Consensus;

namespace Pryvd.Peers;

/// <summary>Rejects a peer whose epoch has ended.</summary>
/// <param name="newer">The epoch of the rejecting node.</param>
public sealed class EpochOverException(Status status, Epoch newer) : RpcException(status)
{
    public Epoch Newer { get; } = newer;
}

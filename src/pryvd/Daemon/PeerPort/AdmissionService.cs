using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Membership;
using Pryvd.Peers;
using Pryvd.Rpc;

namespace Pryvd.PeerPort;

/// <summary>
/// Receives join requests from nodes that have a token but no certificate yet, and forwards the requests to the leader.
/// </summary>
internal sealed class AdmissionService(NodeHost host, LeaderCalls leader) : Admission.AdmissionBase
{
    private const int MaxRequestBytes = 512 * 1024;

    /// <summary>
    /// Handles a join request. Anyone who can reach the port may call this method, so the size of the request that is forwarded
    /// to the leader is limited.
    /// </summary>
    public override Task<AdmitReply> Admit(AdmitRequest request, ServerCallContext context)
    {
        if (!PeerProtocol.Supports(request.ProtocolVersion))
        {
            throw new RpcException(
                new Status(
                    StatusCode.FailedPrecondition,
                    $"The joining node uses protocol version {request.ProtocolVersion}, but the cluster supports "
                        + $"{PeerProtocol.Oldest} to {PeerProtocol.Version}; install the cluster's version on it."
                )
            );
        }

        if (request.CalculateSize() > MaxRequestBytes)
        {
            throw Errors.Invalid(
                $"The join request has {request.CalculateSize()} bytes, but the limit is {MaxRequestBytes}; give the "
                    + "node fewer variables and set the others later."
            );
        }

        return leader.CallAsync<AdmitReply>(request, context, new Model.Actor(host.RequireSession().NodeName, -1, 0));
    }
}

using System.Diagnostics;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Consensus;
using Pryv.Consensus.Membership;
using Pryv.Internal.V1;
using Pryvd.Membership;
using Pryvd.Peers;
using Pryvd.Sessions;

namespace Pryvd.Leader;

/// <summary>
/// Asks the voters whether they still have the cluster keys. A member deletes them when it learns of its demotion, which can be
/// after the leader has sent them for its next promotion.
/// </summary>
internal sealed class KeyPresenceCheck(NodeHost host, MemberSession session)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(1);

    private long _checkedAt;

    /// <summary>Removes voters without keys from the holders. Only a leader sends keys, so one without them hands over.</summary>
    public async Task RunAsync(KeyHolders holders, Func<MemberId, bool> isResponsive)
    {
        if (_checkedAt != 0 && Stopwatch.GetElapsedTime(_checkedAt) < Interval)
        {
            return;
        }

        _checkedAt = Stopwatch.GetTimestamp();
        var others = session.Configuration.Voters.Where(voter => voter.Id != session.LogIdentity.Member);
        foreach (var voter in others.Where(voter => isResponsive(voter.Id)))
        {
            var reply = await TryAskAsync(voter);
            if (reply is { HasCustody: false })
            {
                holders.Remove(voter.Id);
            }
            else if (reply is not null && voter.Role == MemberRole.Voter && !host.IdentityFolder.KeyStore.Exists)
            {
                host.Logger.LogWarning(
                    "This node lacks the cluster's keys, and asked {Node} to take over leadership",
                    reply.Node
                );
                await session.Runner.TransferAsync(voter.Id);
                return;
            }
        }
    }

    private async Task<HelloReply?> TryAskAsync(Member voter)
    {
        try
        {
            var request = new HelloRequest { ProtocolVersion = PeerProtocol.Version };
            var client = session.Channels.Client(voter.Node, voter.Address);
            return await client.HelloAsync(request, deadline: DateTime.UtcNow + RequestTimeout);
        }
        catch (RpcException failure)
        {
            host.Logger.LogDebug("Could not ask member {Member} about its keys: {Reason}", voter.Id, failure.Status.Detail);
            return null;
        }
    }
}

using Grpc.Core;
using Pryv.Consensus.Membership;
using Pryv.Internal.V1;
using Pryvd.Hosting;
using Pryvd.Peers;

namespace Pryvd.Sessions;

/// <summary>
/// Asks the other members why this member hears of no leader. The cluster may have removed it, or may be unable to connect to it.
/// Without asking, both look like a lost quorum.
/// </summary>
internal sealed class LeaderSearch(MemberSession session)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2);

    public PeriodicTask Periodic => new("asking for the leader", Interval, _ => AskAllAsync()) { DelaysFirstRun = true };

    private bool HearsLeader => session.LeaderSilence < Interval;

    private async Task AskAllAsync()
    {
        if (HearsLeader)
        {
            session.Notices.UnheardLeader = null;
            return;
        }

        IEnumerable<Member> members = session.Configuration.IsEmpty ? session.Context.Peers.Read() : session.Configuration.All;
        var leaders = await Task.WhenAll(members.Where(member => member.Node != session.NodeId).Select(AskAsync));
        session.Notices.UnheardLeader = HearsLeader ? null : leaders.FirstOrDefault(leader => leader is not null);
    }

    /// <summary>Returns the address of the member's leader, or null. A learner is not believed, because it never forgets one.</summary>
    private async Task<string?> AskAsync(Member member)
    {
        try
        {
            var answer = await session
                .Channels.Client(member.Node, member.Address)
                .HelloAsync(
                    new HelloRequest { ProtocolVersion = PeerProtocol.Version },
                    deadline: DateTime.UtcNow + RequestTimeout
                )
                .ResponseAsync;
            var isKnown = answer.LeaderAddress == member.Address || (member.Votes && answer.LeaderAddress.Length > 0);
            return isKnown && answer.Epoch == session.Epoch.Value && answer.LeaderAddress != session.Context.Own.Current
                ? answer.LeaderAddress
                : null;
        }
        catch (RpcException failure)
        {
            if (PeerNotice.From(failure, failure.Status.Detail) is { Denied: true } denial)
            {
                session.Notices.Record(member.Node, denial, session.Clock);
            }

            return null;
        }
    }
}

using Pryv.Consensus;
using Pryv.Consensus.Membership;
using Pryvd.Model;
using Pryvd.Sessions;

namespace Pryvd.Membership;

/// <summary>
/// One identity lives once (M14). A copy is refused when it starts (<see cref="StartCheck"/>). Where the two did not reach each other then, the one that the cluster
/// does not know gives way as soon as they do.
/// </summary>
internal sealed class GivingWay(NodeHost host, ClusterSession session)
{
    private long _askedAt = host.Clock.GetTimestamp();

    /// <summary>Whether this node runs here alone. That is in doubt when the cluster knows it elsewhere, or does not speak to it.</summary>
    public async Task<bool> IsAloneAsync()
    {
        var self = session.Store.Read().State.Nodes.Find(new NodeId(session.NodeId));
        var isHeard = session.LeaderSilence < StartCheck.Pace || host.Clock.GetElapsedTime(_askedAt) < StartCheck.Pace;
        if (isHeard && (self is null || self.Address == host.Address))
        {
            return true;
        }

        _askedAt = host.Clock.GetTimestamp();
        try
        {
            var known = self is null ? session.Configuration.All : session.Configuration.All.Where(member => member.Node != session.NodeId).Append(new Member(MemberId.None, session.NodeId, self.Address, MemberRole.Learner));
            var own = (session as MemberSession)?.LogIdentity ?? NewData.IdentityOf(session.ClusterId, MemberId.None, session.Epoch);
            await StartCheck.RunAsync(own, known, session.Parts, CancellationToken.None).ConfigureAwait(false);
            return true;
        }
        catch (SessionException problem)
        {
            if (problem.RunsAt is not null)
            {
                // What runs here runs on the other machine, too.
                await host.RetireAsync(session, problem.Message).ConfigureAwait(false);
                After(problem, host, session.Parts);
                await host.Workloads.EndRunsAsync().ConfigureAwait(false);
            }

            return false;
        }
    }

    /// <summary>What follows when the node does not run. One with an old disk comes back without it; a copy says that it is there, as long as it is refused; and what ends by itself is waited for.</summary>
    public static void After(SessionException problem, NodeHost host, SessionParts parts)
    {
        if (problem.DiskMs is { } diskMs)
        {
            host.ComeBack(problem.Message, diskMs);
        }
        else if (problem.RunsAt is { } place)
        {
            _ = StartCheck.RemindAsync(parts, place, () => host.Standing == NodeStanding.Stopped, host.Ending);
        }
        else if (problem.IsForNow)
        {
            _ = TryAgainAsync(host, host.Ending);
        }
    }

    private static async Task TryAgainAsync(NodeHost host, CancellationToken ending)
    {
        await Task.WhenAny(Task.Delay(StartCheck.Pace, ending)).ConfigureAwait(false);
        if (host.Standing != NodeStanding.Stopped || ending.IsCancellationRequested)
        {
            return;
        }

        try
        {
            await host.StartAsync().ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            host.Fail(failure);
        }
    }
}

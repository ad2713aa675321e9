using Pryv.Consensus;
using Pryv.Consensus.Membership;
using Pryvd.Model;
using Pryvd.Sessions;

namespace Pryvd.Membership;

/// <summary>
/// Ensures that a node identity runs on only one machine (M14). A clone is rejected at startup (<see cref="StartCheck"/>). If the
/// two machines could not reach each other then, the one that the cluster does not know stops as soon as they can.
/// </summary>
internal sealed class GivingWay(NodeHost host, ClusterSession session)
{
    private long _askedAt = host.Clock.GetTimestamp();

    /// <summary>
    /// Returns true if this node runs only on this machine. Peers are queried only if the cluster has another address for the
    /// node or the leader is not in contact.
    /// </summary>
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
            await StartCheck.RunAsync(own, known, session.Parts, CancellationToken.None);
            return true;
        }
        catch (SessionException problem)
        {
            if (problem.RunsAt is not null)
            {
                // Stop the local instances, because they also run on the other machine.
                await host.RetireAsync(session, problem.Message);
                After(problem, host, session.Parts);
                await host.Workloads.EndRunsAsync();
            }

            return false;
        }
    }

    /// <summary>
    /// Handles a session that may not run. A node with an outdated disk rejoins without its data. A clone keeps announcing itself
    /// for as long as it is rejected. A temporary error is retried.
    /// </summary>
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
        await Task.WhenAny(Task.Delay(StartCheck.Pace, ending));
        if (host.Standing != NodeStanding.Stopped || ending.IsCancellationRequested)
        {
            return;
        }

        try
        {
            await host.StartAsync();
        }
        catch (Exception failure)
        {
            host.Fail(failure);
        }
    }
}

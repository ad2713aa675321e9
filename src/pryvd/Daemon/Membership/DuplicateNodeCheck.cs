using Pryv.Consensus;
using Pryv.Consensus.Membership;
using Pryvd.Model;
using Pryvd.Sessions;

namespace Pryvd.Membership;

/// <summary>
/// Ensures that a node runs on only one machine. A cloned machine is normally rejected at startup (<see cref="StartCheck"/>), but
/// only if it can reach the original. This class covers the other case: once the two can connect, the daemon stops on the machine
/// that the cluster does not know.
/// </summary>
internal sealed class DuplicateNodeCheck(NodeHost host, ClusterSession session)
{
    private long _checkedAt = host.Clock.GetTimestamp();

    /// <summary>
    /// Returns true if no other machine runs as this node. Asks peers only if the cluster has a different address for this node
    /// or the leader is silent.
    /// </summary>
    public async Task<bool> IsOnlyCopyAsync()
    {
        var self = session.Store.Read().State.Nodes.Find(new NodeId(session.NodeId));
        var isRecentlyConfirmed =
            session.LeaderSilence < StartCheck.ReminderInterval
            || host.Clock.GetElapsedTime(_checkedAt) < StartCheck.ReminderInterval;
        if (isRecentlyConfirmed && (self is null || self.Address == host.Address))
        {
            return true;
        }

        _checkedAt = host.Clock.GetTimestamp();
        try
        {
            var known = self is null
                ? session.Configuration.All
                : session
                    .Configuration.All.Where(member => member.Node != session.NodeId)
                    .Append(new Member(MemberId.None, session.NodeId, self.Address, MemberRole.Learner));
            var own = (session as MemberSession)?.LogIdentity
                ?? InitialNodeData.IdentityOf(session.ClusterId, MemberId.None, session.Epoch);
            await StartCheck.RunAsync(own, known, session.Context, CancellationToken.None);
            return true;
        }
        catch (SessionException error)
        {
            if (error.RunsAt is not null)
            {
                // Stop the instances on this machine, because another machine with the same node id runs them too.
                await host.RetireAsync(session, error.Message);
                HandleStartFailure(error, host, session.Context);
                await host.Workloads.StopAllRunsAsync();
            }

            return false;
        }
    }

    /// <summary>
    /// Handles a failed startup check. A node with an outdated disk or a superseded log rejoins the cluster. A machine that was
    /// rejected as a clone periodically tells the cluster that it exists. After a temporary error, the start is retried.
    /// </summary>
    public static void HandleStartFailure(SessionException error, NodeHost host, SessionContext context)
    {
        if (error.DiskMs is { } diskMs)
        {
            host.StartRejoin(error.Message, diskMs);
        }
        else if (error.IsSuperseded)
        {
            host.Supersede();
        }
        else if (error.RunsAt is { } otherLocation)
        {
            _ = StartCheck.RemindAsync(context, otherLocation, () => host.Phase == NodePhase.Stopped, host.Stopping);
        }
        else if (error.IsTemporary)
        {
            _ = RetryStartAsync(host, host.Stopping);
        }
    }

    private static async Task RetryStartAsync(NodeHost host, CancellationToken stopping)
    {
        await Task.WhenAny(Task.Delay(StartCheck.ReminderInterval, host.Clock, stopping));
        if (host.Phase != NodePhase.Stopped || stopping.IsCancellationRequested)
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

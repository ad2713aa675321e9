using Pryv.Consensus.Membership;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Messages;
using Pryvd.Model.Receivers;
using Pryvd.Operations;
using Pryvd.Sessions;

namespace Pryvd.Alerts;

/// <summary>
/// Collects all notices of an active node: cluster problems first, then problems with its operations and instances.
/// </summary>
internal static class NodeAlerts
{
    /// <param name="reply">The node's status, complete except for the notices.</param>
    public static IEnumerable<Notice> Collect(ClusterSession session, StatusReply reply)
    {
        var view = session.Store.Read();
        return Collect(
            view.State,
            session.Time.NowMs,
            new NodeDowntime(view.State, view.NodeHistory),
            LocalNodeState.From(session, reply)
        );
    }

    public static IEnumerable<Notice> Collect(ClusterState cluster, long nowMs, NodeDowntime downtime, LocalNodeState node)
    {
        var reply = node.Status;
        var leaderLostMs = node.WithoutLeader is { } silence ? nowMs - (long)silence.TotalMilliseconds : 0;
        return QuorumNotices(reply)
            .Select(notice => notice with { SinceMs = leaderLostMs })
            .Concat(VoterNotices(node.Configuration, cluster))
            .Concat(LocalNotices(reply, cluster.Settings))
            .Concat(
                // Skip the cluster's notice about this node's own internal errors. A more detailed local notice is added below.
                FromState(cluster, nowMs, downtime).Where(notice => notice.Subject != $"fault/{reply.Node}")
            )
            .Concat(node.Flapping.Select(item => FlappingNotice(item.Node, item.Failures, nowMs)))
            .Concat(DegradedServiceAlerts.SilentNodes(cluster, node.Silent))
            .Concat(DiskTrustAlerts.Create(node.Trust, cluster, node.Self, reply.Quorum))
            .Concat(reply.Quorum ? [] : InstanceAlerts.Leased(cluster, node.Self))
            .Concat(
                node.OrphanedHomes is { Length: > 0 } orphanedHomes
                    ? [new Notice(AlertCode.DataLeftBehind, $"node/{reply.Node}", orphanedHomes)]
                    : []
            )
            .Concat(
                node.Faults.Select(fault => new Notice(
                    AlertCode.InternalError,
                    $"fault/{reply.Node}",
                    $"An internal error in pryvd on {reply.Node} blocks {fault.Work}: "
                        + $"{Sentence.WithPeriod(fault.Reason)} pryvd keeps retrying, and other work continues. Please report "
                        + "this with the output of 'journalctl -u pryvd'."
                ))
            )
            .Concat(
                node.Rejections.Select(rejection => new Notice(
                    AlertCode.RejectedByPeer,
                    $"node/{NameOf(cluster, rejection.Node)}",
                    $"Node {NameOf(cluster, rejection.Node)} refuses this node: {rejection.Reason}"
                ))
            );
    }

    /// <summary>
    /// Returns the alerts that are computed from the replicated state, and are therefore the same on all nodes.
    /// </summary>
    private static IEnumerable<Notice> FromState(ClusterState cluster, long nowMs, NodeDowntime downtime) =>
        SourceNotices(cluster)
            .Concat(JobAlerts.Collect(cluster, nowMs))
            .Concat(BackupNotices(cluster))
            .Concat(DeliveryNotices(cluster))
            .Concat(SilenceNotices(cluster, nowMs))
            .Concat(MachineAlerts.Collect(cluster, nowMs))
            .Concat(MaintenanceAlerts.Collect(cluster, nowMs))
            .Concat(NetworkAlerts.Collect(cluster))
            .Concat(SharedHosts.Collect(cluster.Running))
            .Concat(OmittedRoutes.Collect(cluster))
            .Concat(DelegationAlerts.Collect(cluster))
            .Concat(StrandedUsers.Collect(cluster))
            .Concat(UserReplicaAlerts.Collect(cluster))
            .Concat(FollowAlerts.Collect(cluster))
            .Concat(CredentialAlerts.Collect(cluster, nowMs))
            .Concat(DataProtectionAlerts.From(cluster, nowMs, downtime))
            .Concat(TakeoverAlerts.Collect(cluster, nowMs))
            .Concat(UpgradeAlerts.Collect(cluster))
            .Concat(InstanceAlerts.Collect(cluster, nowMs, downtime))
            .Concat(DegradedServiceAlerts.Collect(cluster, nowMs, downtime))
            .Concat(MissingProtectionAlerts.Collect(cluster));

    private static string NameOf(ClusterState cluster, string node) => cluster.Nodes.Find(new NodeId(node))?.Name ?? node;

    private static Notice ClusterNotice(AlertCode code, string topic, string text) => new(code, $"cluster/{topic}", text);

    private static IEnumerable<Notice> QuorumNotices(StatusReply reply)
    {
        var hint = reply switch
        {
            { CutOff.Length: > 0 } => $" {reply.CutOff}",
            _ when LostQuorum.MayNeedRecovery(reply) => " If most voters are permanently lost, see 'pryvd raft recover --help'.",
            _ => "",
        };
        return reply.Quorum || reply.Denial != ""
            ? []
            :
            [
                ClusterNotice(
                    AlertCode.NoLeader,
                    "leader",
                    $"This node cannot reach a leader: writes and normal reads fail; --stale reads use this node's local state.{hint}"
                ),
            ];
    }

    private static IEnumerable<Notice> VoterNotices(Configuration configuration, ClusterState cluster)
    {
        var voters = configuration.Voters.ToList();
        if (configuration.IsJoint)
        {
            yield return ClusterNotice(AlertCode.VotersChanging, "voters", "The set of voters is being changed.") with
            {
                IsTransient = true,
            };
        }
        else if (voters.Count == 1 && configuration.Members.Count == 2)
        {
            yield return ClusterNotice(
                AlertCode.SingleVoter,
                "voters",
                "Only one of the two nodes votes, so the loss of a machine needs 'pryvd failover'. With a third vote, projects "
                    + "fail over by themselves. A small machine is enough: 'pryvd node add root@n3 --role witness'."
            );
        }
        else if (voters.Count == 2)
        {
            yield return ClusterNotice(
                AlertCode.TwoVoters,
                "voters",
                "The cluster has two voters, as configured: if either is lost, nothing can be written. Add a third node or a witness."
            );
        }
        else if (
            voters
                .ConvertAll(voter => cluster.Nodes.Find(new NodeId(voter.Node)))
                .FindAll(node => node is { State: NodeState.Dead })
                is { Count: > 0 } dead
            && voters.Count - dead.Count == (voters.Count / 2) + 1
        )
        {
            yield return ClusterNotice(
                AlertCode.NoSpareVoter,
                "voters",
                $"The cluster has no voter to spare: {string.Join(", ", dead.Select(node => node!.Name))} "
                    + $"{(dead.Count == 1 ? "is" : "are")} dead, and no other node can become a voter. "
                    + $"Start {(dead.Count == 1 ? "it" : "them")} again, or add a node."
            );
        }
        else if (voters.Count > cluster.Settings.Voters)
        {
            var asked = voters.Count(voter => voter.Wanted == WantedRole.Voter);
            var cause =
                asked > cluster.Settings.Voters
                    ? $"{asked} of them joined with the role voter, and always vote"
                    : "Some become learners as soon as those that remain are healthy and not in maintenance";
            yield return ClusterNotice(
                AlertCode.ExtraVoters,
                "voters",
                $"{voters.Count} nodes vote, although {SettingRule.Voters.Key} is {cluster.Settings.Voters}. {cause}."
            );
        }

        foreach (var relieved in voters.Where(m => cluster.Nodes.Find(new NodeId(m.Node))?.Has(Duty.Manager) == false))
        {
            yield return new Notice(
                AlertCode.VoterNotManager,
                $"node/{NameOf(cluster, relieved.Node)}",
                $"{NameOf(cluster, relieved.Node)} is a Raft voter although it does not have the manager duty, because "
                    + "no manager node is available to replace it."
            );
        }
    }

    private static Notice FlappingNotice(Model.Node node, FailureSeries failures, long nowMs) =>
        new(
            AlertCode.NodeFlapping,
            $"flapping/{node.Name}",
            $"{node.Name} has stopped answering {failures.Count} times in {Age.Format(nowMs - failures.FirstMs)}. Check its network, "
                + $"load and power. No project moves back to it until it has been stable for {Flapping.StableAfter.TotalMinutes:0} minutes."
        )
        {
            SinceMs = failures.FirstMs,
        };

    private static IEnumerable<Notice> LocalNotices(StatusReply reply, Settings settings)
    {
        if (reply.Timing.RecommendedElectionMinMs > reply.Timing.ElectionMinMs)
        {
            var deadMs = HealthTiming.MinDeadTimeoutMs(reply.Timing.RecommendedElectionMinMs);
            var leases = deadMs > settings.DeadTimeoutMs ? $" {SettingRule.DeadTimeoutMs.Key}={deadMs}" : "";
            yield return ClusterNotice(
                AlertCode.ElectionTimeoutLow,
                "timing",
                "Network round trips and disk flushes have been too slow for an election timeout of "
                    + $"{reply.Timing.ElectionMinMs} ms; 'pryvd var set "
                    + $"pryvd.raft.election_ms={reply.Timing.RecommendedElectionMinMs}{leases}' avoids needless elections."
            );
        }

        if (reply.Upstream is { Name: "" })
        {
            yield return new Notice(
                AlertCode.NoUpstream,
                $"node/{reply.Node}",
                "This observer node receives no updates from the cluster, so its state is becoming stale. It keeps "
                    + "trying to connect to a member, or to an observer that is closer to the leader."
            );
        }
    }

    private static IEnumerable<Notice> SourceNotices(ClusterState cluster) =>
        cluster
            .Sources.Values.Where(source => source.Error.Length > 0)
            .Select(source => new Notice(
                AlertCode.DiscoveryFailed,
                $"source/{source.Name}",
                $"Source {source.Name} of machines: {Sentence.WithPeriod(source.Error)}"
            ));

    private static IEnumerable<Notice> DeliveryNotices(ClusterState cluster) =>
        cluster.Notifications.Values.Where(notification => notification.Error.Length > 0).Select(DeliveryNotice);

    private static Notice DeliveryNotice(NotificationState delivery)
    {
        var (name, error) = (delivery.Receiver, Sentence.WithPeriod(delivery.Error));
        var (code, text) = delivery.Fault switch
        {
            DeliveryFault.UnreadableSetting => (
                AlertCode.ReceiverUnreadable,
                $"{name} receives no notifications: {error} Set it again with 'pryvd var set pryvd.notify.{name}=...'."
            ),
            DeliveryFault.RejectedRecipients => (
                AlertCode.RecipientRejected,
                $"The last mail to {name} was {error} Correct the address with 'pryvd var set pryvd.notify.{name}=...'."
            ),
            _ => (
                AlertCode.DeliveryFailed,
                $"Notifications to {name} are failing and will be retried: {error} 'pryvd notify test {name}' shows the receiver's response."
            ),
        };
        return new Notice(code, $"receiver/{name}", text);
    }

    /// <summary>Reports the alert silences that are active, so that operators know why no notifications were sent.</summary>
    private static IEnumerable<Notice> SilenceNotices(ClusterState cluster, long nowMs) =>
        from silence in Silence.Read(cluster.Vars, nowMs)
        let what = silence.Key == Silence.Everything ? "" : $" about {silence.Key}"
        select ClusterNotice(
            AlertCode.NotificationsSilenced,
            "silence",
            $"Notifications{what} are silenced for another {Age.Format(silence.Value - nowMs)}. 'pryvd notify silence --end' turns them back on."
        ) with
        {
            IsTransient = true,
        };

    private static IEnumerable<Notice> BackupNotices(ClusterState cluster)
    {
        if (BackupSchedule.FindError(cluster, BackupJob.Everything(cluster)) is { } missing)
        {
            yield return new Notice(AlertCode.BackupMissing, "cluster/backups", $"{missing}.");
        }

        foreach (var (name, why) in BackupJob.FailedBackups(cluster))
        {
            yield return new Notice(
                AlertCode.BackupFailed,
                SubjectOf(name),
                Sentence.WithPeriod($"The last backup of {cluster.NameOf(BackupJob.DisplayName(name))} failed: {why}")
            );
        }
    }

    private static string SubjectOf(string name)
    {
        if (name == BackupJob.Cluster)
        {
            return "cluster/state";
        }

        return name.StartsWith(Model.Users.UserEvent.Subject, StringComparison.Ordinal) ? name : $"instance/{name}";
    }
}

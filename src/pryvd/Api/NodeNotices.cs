using Pryv.Consensus.Membership;
using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Model.Notices;
using Pryvd.Operations;
using Pryvd.Sessions;

namespace Pryvd.Api;

/// <summary>
/// Collects all notices of an active node: cluster problems first, then problems with its operations and instances.
/// </summary>
internal static class NodeNotices
{
    /// <param name="reply">The node's status, complete except for the notices.</param>
    public static IEnumerable<Notice> Of(ClusterSession session, StatusReply reply)
    {
        var (cluster, nowMs) = (session.Store.Read().State, session.Time.NowMs);
        return OfQuorum(reply).Concat(OfVoters(session, cluster)).Concat(OfNode(reply)).Concat(OfSources(cluster)).Concat(OfJobs(cluster)).Concat(OfBackups(cluster)).Concat(OfMessages(cluster)).Concat(OfSilence(cluster, nowMs))
            .Concat(MachineNotices.Of(cluster, nowMs)).Concat(DataProtectionAlerts.From(cluster, nowMs)).Concat(StandbyNotices.Of(cluster)).Concat(TakeoverNotices.Of(cluster, nowMs)).Concat(UpgradeNotices.Of(cluster)).Concat(RunningNotices.Of(cluster, nowMs))
            .Concat(DiskTrustAlerts.Of(session.Parts.Trust, cluster, new NodeId(session.NodeId), reply.Quorum))
            .Concat(reply.Quorum ? [] : RunningNotices.Leased(cluster, new NodeId(session.NodeId)))
            .Concat(session.Notices.LeftHomes is { Length: > 0 } left ? [new Notice(AlertCode.DataLeftBehind, $"node/{reply.Node}", left)] : [])
            .Concat(session.Faults.Now.Select(fault => new Notice(AlertCode.InternalError, $"fault/{fault.Work}", $"An internal error in pryvd on {reply.Node} blocks {fault.Work}: {Sentence.Of(fault.Reason)} pryvd keeps retrying, and other work continues. Please report this with the output of 'journalctl -u pryvd'.")))
            .Concat(session.Notices.Refusals.Select(refusal => new Notice(AlertCode.RejectedByPeer, $"node/{NameOf(cluster, refusal.Node)}", $"Node {NameOf(cluster, refusal.Node)} refuses this node: {refusal.Reason}")));
    }

    private static string NameOf(ClusterState cluster, string node) => cluster.Nodes.Find(new NodeId(node))?.Name ?? node;

    private static Notice OfCluster(AlertCode code, string topic, string text) => new(code, $"cluster/{topic}", text);

    private static IEnumerable<Notice> OfQuorum(StatusReply reply) => reply.Quorum || reply.Denial != "" ? []
        : [OfCluster(AlertCode.NoLeader, "leader", $"No leader can be reached from here: writes and plain reads fail; --stale reads answer from this node.{(reply.WaitsFor == "" ? " If most voters are lost for good, see 'pryvd raft recover --help'." : "")}")];

    private static IEnumerable<Notice> OfVoters(ClusterSession session, ClusterState cluster)
    {
        var configuration = session.Configuration;
        var voters = configuration.Voters.ToList();
        if (configuration.IsJoint)
        {
            yield return OfCluster(AlertCode.VotersChanging, "voters", "The set of voters is being changed.") with { IsPassing = true };
        }
        else if (voters.Count == 1 && configuration.Members.Count == 2)
        {
            yield return OfCluster(AlertCode.SingleVoter, "voters", "One of two nodes votes: two voters would be less safe than one, because either's loss would stop both. A third node, or a witness (token create --role witness), makes it three voters.");
        }
        else if (voters.Count == 2)
        {
            yield return OfCluster(AlertCode.TwoVoters, "voters", "The cluster has two voters, as configured: if either is lost, nothing can be written. Add a third node or a witness.");
        }
        else if (voters.ConvertAll(voter => cluster.Nodes.Find(new NodeId(voter.Node))).FindAll(node => node is { State: NodeState.Dead }) is { Count: > 0 } dead && voters.Count - dead.Count == (voters.Count / 2) + 1)
        {
            yield return OfCluster(AlertCode.NoSpareVoter, "voters", $"The cluster has no voter to spare: {string.Join(", ", dead.Select(node => node!.Name))} {(dead.Count == 1 ? "is" : "are")} dead, and no other node can vote instead. If one more is lost, nothing can be written. Start {(dead.Count == 1 ? "it" : "them")} again, or add a node.");
        }

        foreach (var relieved in voters.Where(m => m.Wanted == WantedRole.Observer))
        {
            yield return new Notice(AlertCode.VoterNotManager, $"node/{session.NameOfNode(relieved.Node)}", $"{session.NameOfNode(relieved.Node)} votes although it is not a manager: no manager is available to replace it.");
        }
    }

    private static IEnumerable<Notice> OfNode(StatusReply reply)
    {
        if (reply.Timing.RecommendedElectionMinMs > reply.Timing.ElectionMinMs)
        {
            yield return OfCluster(AlertCode.ElectionTimeoutLow, "timing", $"Network round trips and disk flushes have been too slow for an election timeout of {reply.Timing.ElectionMinMs} ms; 'pryvd var set pryvd.raft.election_ms={reply.Timing.RecommendedElectionMinMs}' avoids needless elections.");
        }

        if (reply.Upstream is { Name: "" })
        {
            yield return new Notice(AlertCode.NoUpstream, $"node/{reply.Node}", "This observer has no upstream, so its state is becoming stale. It keeps retrying the members and the observers above it.");
        }
    }

    private static IEnumerable<Notice> OfSources(ClusterState cluster) => cluster.Sources.Values.Where(source => source.Problem.Length > 0)
        .Select(source => new Notice(AlertCode.DiscoveryFailed, $"source/{source.Name}", $"Source {source.Name} of machines: {Sentence.Of(source.Problem)}"));

    private static IEnumerable<Notice> OfJobs(ClusterState cluster) =>
        from job in cluster.Jobs.Values
        where job.IsOpen
        let waits = job.State is JobState.Halted or JobState.Waiting
        let needs = waits ? $"; 'pryvd job approve {job.Id}' resumes it, 'pryvd job cancel {job.Id}' cancels it" : ""
        select new Notice(waits ? AlertCode.JobWaiting : AlertCode.JobRunning, $"job/{job.Id}", Sentence.Of($"Job {job.Id} ({job.Kind}) is {job.State.Word()} at {job.Step}{(job.Message.Length > 0 ? $": {job.Message}" : "")}{needs}")) { IsPassing = !waits };

    private static IEnumerable<Notice> OfMessages(ClusterState cluster) => cluster.Told.Values.Where(told => told.Problem.Length > 0)
        .Select(told => new Notice(told.IsUnread ? AlertCode.ReceiverUnreadable : AlertCode.DeliveryFailed, $"receiver/{told.Receiver}", told.IsUnread
            ? $"{told.Receiver} receives no notifications: {Sentence.Of(told.Problem)} Set it again with 'pryvd var set pryvd.notify.{told.Receiver}=...'."
            : $"Notifications to {told.Receiver} are failing and will be retried: {Sentence.Of(told.Problem)} 'pryvd notify test {told.Receiver}' shows the receiver's response."));

    /// <summary>Reports active silences, so that operators know why no notifications were sent.</summary>
    private static IEnumerable<Notice> OfSilence(ClusterState cluster, long nowMs) =>
        from silence in Silence.Of(cluster.Vars, nowMs)
        let what = silence.Key == Silence.Everything ? "" : $" about {silence.Key}"
        select OfCluster(AlertCode.NotificationsSilenced, "silence", $"Notifications{what} are silenced for another {Age.Of(silence.Value - nowMs)}. 'pryvd notify silence --end' turns them back on.") with { IsPassing = true };

    private static IEnumerable<Notice> OfBackups(ClusterState cluster)
    {
        if (Schedule.Problem(cluster, BackupJob.Everything(cluster)) is { } missing)
        {
            yield return new Notice(AlertCode.BackupMissing, "cluster/backups", $"{missing}.");
        }

        foreach (var (name, why) in BackupJob.FailedNow(cluster))
        {
            yield return new Notice(AlertCode.BackupFailed, SubjectOf(name), Sentence.Of($"The last backup of {BackupJob.Shown(name)} failed: {why}"));
        }

        foreach (var torn in BackupJob.TornNow(cluster))
        {
            yield return new Notice(AlertCode.BackupInconsistent, SubjectOf(torn.Split(' ')[0]), Sentence.Of($"The last backup of {torn}"));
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

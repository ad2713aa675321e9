using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;
using Pryvd.Operations;

namespace Pryvd.Alerts;

/// <summary>Builds alerts about lost writes, and about data protection that is configured but not working.</summary>
internal static class DataProtectionAlerts
{
    private const int MaxListedNames = 5;

    /// <summary>
    /// How long the data loss alert stays active after a failover. The loss is also recorded as an incident that stays open until
    /// acknowledged.
    /// </summary>
    private static readonly TimeSpan DataLossRetention = TimeSpan.FromDays(1);

    /// <summary>
    /// Grace period before a missing standby is reported, because the leader chooses a standby node only shortly after an
    /// instance has started.
    /// </summary>
    private static readonly TimeSpan PlacementGrace = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan CatchUpGrace = TimeSpan.FromMinutes(5);

    /// <summary>A warning is raised if no restore has been tested this long after backups were set up.</summary>
    private static readonly TimeSpan RestoreTestGrace = TimeSpan.FromDays(7);

    public static IEnumerable<Notice> From(ClusterState state, long nowMs, NodeDowntime downtime) =>
        LostWrites(state, nowMs, downtime)
            .Concat(StartingAfterFailover(state, nowMs, downtime))
            .Concat(UnfinishedRestore(state))
            .Concat(UnreachableRepository(state))
            .Concat(DamagedRepository(state))
            .Concat(UntestedRestores(state, nowMs))
            .Concat(TestedRestores.Failed(state).Select(name => FailedRestoreTest(state, name)))
            .Concat(MissingStandbys(state, nowMs))
            .Concat(MissingReplicas(state, nowMs))
            .Concat(LonePrimaries(state, nowMs));

    /// <summary>Whole minutes would hide up to a third of an outage with the default failover delay.</summary>
    public static string FormatOutage(long ms) => ms is >= 1_000 and < 600_000 ? $"{ms / 1_000} s" : Age.Format(ms);

    /// <summary>
    /// Continues the outage alert of a dead node until its instances serve again, which is when clients see it end.
    /// </summary>
    private static IEnumerable<Notice> StartingAfterFailover(ClusterState state, long nowMs, NodeDowntime downtime)
    {
        foreach (var job in state.Jobs.Values)
        {
            if (
                FailoverJob.StartingOf(job, nowMs) is { } start
                && state.Nodes.Find(job.Get(Job.From)) is { State: NodeState.Dead } node
                && state.Running.Assignments.Find(start.Instance) is { } assignment
                && !state.Running.IsServing(assignment)
            )
            {
                var text = $"{node.Name} is dead; {state.NameOf(start.Instance)} is starting from its standby on {start.To}.";
                yield return new Notice(AlertCode.NodeDeadWithInstances, $"node/{node.Name}", text)
                {
                    IsOutage = true,
                    SinceMs = downtime.SinceMs(node, start.AtMs),
                    Components = [start.Instance.Component],
                    Instances = [start.Instance],
                    Effect = $"{state.NameOf(start.Instance)} does not serve.",
                    Command = $"pryvd job watch {job.Id}",
                };
            }
        }
    }

    /// <summary>
    /// Reports a failover once the length of its outage is known, because the text is recorded and sent only once.
    /// </summary>
    private static IEnumerable<Notice> LostWrites(ClusterState state, long nowMs, NodeDowntime downtime)
    {
        foreach (var job in state.Jobs.Values)
        {
            if (
                nowMs - state.PastMs(job.ChangedMs) >= DataLossRetention.TotalMilliseconds
                || FailoverJob.StartingOf(job, nowMs) is not null
                || FailoverJob.LossOf(job) is not { } loss
                || !state.Running.Components.ContainsKey(loss.Instance.Component)
            )
            {
                continue;
            }

            var from = job.Get(Job.From);
            var downMs = state.Nodes.Find(from) is { } node ? downtime.SinceMs(node, loss.AtMs) : 0;
            var duration = job.Get(FailoverJob.ServingMs) is { } servingMs
                ? $"an outage of {FormatOutage(servingMs - downMs)}"
                : Age.Format(loss.AtMs - downMs);
            var after = downMs > 0 ? $" after {duration}" : "";
            var text =
                $"{state.NameOf(loss.Instance)} failed over to {loss.To}{after}. {loss.Writes}; they may still be on {from}.";
            yield return new Notice(AlertCode.WritesLost, $"instance/{loss.Instance}", text) { SinceMs = loss.AtMs };
        }
    }

    private static IEnumerable<Notice> UnfinishedRestore(ClusterState state)
    {
        if (state.Cluster?.Restoration is { IsFinished: false })
        {
            const string text =
                "The restore of the cluster has not finished. If 'pryvd cluster restore' has ended, run it again.";
            yield return new Notice(AlertCode.RestoreUnfinished, "cluster/restore", text);
        }
    }

    private static IEnumerable<Notice> UnreachableRepository(ClusterState state)
    {
        var repository = BackupSettings.From(state.Vars).To;
        if (BackupSettings.NodeOf(repository) is { } name && state.Nodes.FindActive(name) is null or { State: NodeState.Dead })
        {
            var text =
                $"Backups cannot be made or restored: they are stored on {name}, which is dead or was removed. "
                + "Start that node, or choose another repository with 'pryvd backup setup'.";
            yield return new Notice(AlertCode.BackupNodeDown, "cluster/repository", text);
        }
    }

    private static IEnumerable<Notice> DamagedRepository(ClusterState state)
    {
        var first = BackupSettings.From(state.Vars).IsAppendOnly ? " Run 'pryvd backup prune' on its server first." : "";
        if (RepositoryDamage.IsIncomplete(state))
        {
            var text =
                $"The backup repository is damaged.{first} The next backup stores the current data again. If this alert stays, older "
                + "backups lack data: find them with 'pryvd backup verify', and delete them with 'pryvd backup forget'.";
            yield return new Notice(AlertCode.BackupDamaged, "cluster/repository", text);
        }

        foreach (var instance in RepositoryDamage.Unreadable(state))
        {
            var text =
                $"A backup of {state.NameOf(instance)} is damaged. Make a new one, and check it with '{Suggestion.BackupVerify.For(instance)}'. If "
                + "that fails too, choose a new repository with 'pryvd backup setup'.";
            yield return new Notice(AlertCode.BackupDamaged, $"instance/{instance}", text);
        }
    }

    private static Notice FailedRestoreTest(ClusterState state, string component) =>
        new(
            AlertCode.RestoreTestFailed,
            $"component/{component}",
            $"The backup of {component} may not work.{LastTestOf(state, component)}"
        );

    private static string LastTestOf(ClusterState state, string component) =>
        TestedRestores.LastJob(state, component) is { } job ? $" In job {job.Id}, {job.Message.TrimEnd('.')}." : "";

    /// <summary>Reports projects with data whose restore has never been tested.</summary>
    private static IEnumerable<Notice> UntestedRestores(ClusterState state, long nowMs)
    {
        var settings = BackupSettings.From(state.Vars);
        if (settings.To.Length == 0)
        {
            yield break;
        }

        var setupMs = state.PastMs(settings.RepositorySetMs);
        var untested = BackupJob
            .Scheduled(state)
            .Where(instance => BackupJob.DataMsOf(state, instance) > 0)
            .GroupBy(instance => Project.NameOf(state.Running, instance.Component))
            .Where(data => TestedRestores.LastMs(state, data) <= setupMs)
            .ToList();
        if (untested.Count == 0)
        {
            yield break;
        }

        var names = string.Join(", ", untested.Take(MaxListedNames).Select(data => data.Key));
        var more = untested.Count > MaxListedNames ? $" and {untested.Count - MaxListedNames} more" : "";
        var text = $"No restore of {names}{more} was ever tested.{LastTestOf(state, untested[0].Key)}";
        yield return new Notice(AlertCode.RestoreUntested, "cluster/restores", text)
        {
            Severity = nowMs - setupMs < RestoreTestGrace.TotalMilliseconds ? AlertSeverity.Info : AlertSeverity.Warning,
            SinceMs = setupMs,
            Command = Suggestion.BackupVerify.For(VerifyTargetOf(untested[0])),
            Components = [.. untested.Select(data => data.Key)],
        };
    }

    /// <summary>One instance is enough, unless the project has a database with backups of its own.</summary>
    private static string VerifyTargetOf(IGrouping<string, InstanceId> data) =>
        data.All(instance => instance.Component == data.Key) ? $"{data.First()}" : data.Key;

    /// <summary>
    /// Reports instances whose standby is not on a working node. A failed standby sync is not reported here, because the node
    /// that holds the standby reports it.
    /// </summary>
    private static IEnumerable<Notice> MissingStandbys(ClusterState state, long nowMs) =>
        from assignment in state.Running.Assignments.All
        where assignment is { Wanted: true, HomeMade: true } && Standbys.IntervalMs(state.Settings, assignment.Spec) > 0
        let standbyNode = assignment.Standby is { } id ? state.Nodes.Find(id) : null
        where standbyNode is null or { IsRemoved: true } or { State: NodeState.Dead }
        where state.Nodes.Find(assignment.Node) is { IsUnresponsive: false, IsRemoved: false }
        where state.Running.StatusOf(assignment) is { } status && HasLasted(state, status.SinceMs, PlacementGrace, nowMs)
        let blocked = state.Running.Components.GetValueOrDefault(assignment.Instance.Component)?.Blocked
        let shortage = blocked?.Operation == BlockedOperation.Standby && blocked.Instance == assignment.Instance
            ? blocked.Reason
            : null
        let reason = standbyNode is { IsRemoved: false }
            ? $"{standbyNode.Name}, which stores the standby, is dead{(shortage is null ? "" : $", and {shortage}")}"
            : shortage ?? "no other node can store a standby"
        select new Notice(
            AlertCode.StandbyMissing,
            $"instance/{assignment.Instance}",
            $"{assignment.DisplayName} has no standby, because {reason}."
        );

    private static IEnumerable<Notice> MissingReplicas(ClusterState state, long nowMs) =>
        from assignment in state.Running.Assignments.All
        where assignment is { Wanted: true, Role: InstanceRole.Follower }
        let problem = FindReplicaError(state, assignment, nowMs)
        where problem is not null
        select new Notice(
            AlertCode.ReplicaMissing,
            $"instance/{assignment.Instance}",
            $"The replica {assignment.DisplayName} {problem}."
        );

    private static IEnumerable<Notice> LonePrimaries(ClusterState state, long nowMs) =>
        from primary in state.Running.Assignments.All
        where primary is { Role: InstanceRole.Primary, Spec.IsSynchronous: true, Quorum.Awaited: 0, Wanted: true }
        // A primary whose check gives no result stays in the state 'starting', and may accept writes all the same.
        let status = state.Running.StatusOf(primary)
        where status is { State: InstanceState.Healthy or InstanceState.Starting }
        where (primary.SyncMs > 0 && state.Running.IsServing(primary)) || HasLasted(state, status.SinceMs, CatchUpGrace, nowMs)
        let effect = primary.Spec.Parts[0].WithoutFollower == WithoutFollower.Refuse
            ? "commits wait until one is back"
            : "new commits exist on one machine only"
        select new Notice(
            AlertCode.ReplicaMissing,
            $"instance/{primary.Instance}",
            $"The primary {primary.DisplayName} has no working follower, so {effect}."
        )
        {
            Effect = "No replica can take over.",
        };

    private static string? FindReplicaError(ClusterState state, Assignment follower, long nowMs)
    {
        if (ReplicationCheck.IsMissing(state, follower))
        {
            return "lacks its primary's data, because nothing replicates the volumes. Automatic failover is off. Replace "
                + $"'replicas' with 'home: standby' in the file of {follower.Instance.Component}";
        }

        if (state.Nodes.Find(follower.Node) is { State: NodeState.Dead } node)
        {
            return $"is on {node.Name}, which is dead";
        }

        return follower is { InSync: false, SyncMs: > 0 } && HasLasted(state, follower.SyncMs, CatchUpGrace, nowMs)
            ? "has fallen behind its primary and has not caught up"
            : null;
    }

    private static bool HasLasted(ClusterState state, long sinceMs, TimeSpan duration, long nowMs) =>
        nowMs - state.PastMs(sinceMs) >= duration.TotalMilliseconds;
}

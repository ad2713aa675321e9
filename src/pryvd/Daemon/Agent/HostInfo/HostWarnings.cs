using Pryvd.Agent.Runner;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Sessions;

namespace Pryvd.Agent.HostInfo;

/// <summary>Detects conditions on this machine that need an operator and that other nodes cannot see.</summary>
internal static class HostWarnings
{
    /// <summary>Debian packages create this file when they need a reboot.</summary>
    private const string RebootFile = "/run/reboot-required";

    /// <summary>A warning is raised when a standby copy has not been updated for more than this many sync intervals.</summary>
    private const int MaxMissedRounds = 3;

    private static readonly TimeSpan MinStandbyAge = TimeSpan.FromMinutes(5);

    /// <summary>
    /// How long to wait before reporting that an instance has no standby copy yet. The first sync may fail while the instance is
    /// still starting.
    /// </summary>
    private static readonly TimeSpan FirstRoundGrace = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan CertificateWarningPeriod = TimeSpan.FromDays(14);

    private static readonly TimeSpan MaxClockOffset = TimeSpan.FromMinutes(1);

    /// <summary>Returns the current warnings.</summary>
    /// <param name="session">Null while the node is not active in a cluster.</param>
    /// <param name="context">Null while the agent is not running.</param>
    /// <param name="dashboardUntil">Expiry of the dashboard's certificate, or null if it has none.</param>
    public static IEnumerable<NodeWarning> Collect(ClusterSession? session, AgentContext? context, DateTimeOffset? dashboardUntil)
    {
        if (File.Exists(RebootFile))
        {
            yield return new NodeWarning(NodeWarningKind.RebootRequired);
        }

        if (session is null)
        {
            yield break;
        }

        if (context?.Probes.Fault is { } broken)
        {
            yield return broken;

            // Most background tasks fail with the disk, and their alerts would hide the cause.
            if (broken.Subject == MachineFaults.Disk)
            {
                yield break;
            }
        }

        foreach (var fault in session.Faults.Active)
        {
            yield return new NodeWarning(NodeWarningKind.InternalError, fault.Work);
        }

        foreach (var warning in BackgroundProblems(session))
        {
            yield return warning;
        }

        if (dashboardUntil is { } until && until - session.Time.Now < CertificateWarningPeriod)
        {
            yield return new NodeWarning(NodeWarningKind.DashboardCertificateExpiring, "", until.ToUnixTimeMilliseconds());
        }

        foreach (var need in context?.Certificates.Expiring ?? [])
        {
            yield return need;
        }

        foreach (
            var mirror in context
                ?.Senders.Monitor.Warnings.Concat(context.Senders.Crashes.Warnings)
                .Concat(context.Lapses.Warnings)
                ?? []
        )
        {
            yield return mirror;
        }

        foreach (var orphaned in context?.OrphanedData.All ?? [])
        {
            yield return orphaned;
        }

        foreach (
            var warning in context is null ? [] : MissingStandbys(session, context).Concat(CrashingInstances(session, context))
        )
        {
            yield return warning;
        }

        foreach (var instance in context is null ? [] : StaleStandbys(session, context))
        {
            yield return WithError(
                session,
                NodeWarningKind.StandbyOutdated,
                instance,
                context!.Standbys.Find(instance)?.Error ?? ""
            );
        }
    }

    private static IEnumerable<NodeWarning> BackgroundProblems(ClusterSession session)
    {
        session.Problems.Set("clock", CheckClock(session.Clock.GetUtcNow() - session.Time.Now));
        var (state, self) = (session.Store.Read().State, new NodeId(session.NodeId));
        session.Problems.RemoveWhere(warning => IsObsolete(state, self, warning));

        return session.Problems.Warnings;
    }

    private static NodeWarning? CheckClock(TimeSpan offset) =>
        offset.Duration() <= MaxClockOffset
            ? null
            : new NodeWarning(NodeWarningKind.ClockWrong, offset > TimeSpan.Zero ? "ahead of" : "behind")
            {
                Detail = Age.Format((long)offset.Duration().TotalMilliseconds),
            };

    /// <summary>
    /// Whether a warning is about a failed task that no longer runs on this node. Such a task can never succeed and clear its
    /// warning.
    /// </summary>
    private static bool IsObsolete(ClusterState state, NodeId self, NodeWarning warning)
    {
        var assignment = InstanceId.TryParse(warning.Subject, out var instance) ? state.Running.Assignments.Find(instance) : null;
        return warning.Kind switch
        {
            NodeWarningKind.HistoryFailed => assignment?.Standby != self,
            NodeWarningKind.UserTaskFailed => assignment is not { Wanted: true } || assignment.Node != self,
            _ => false,
        };
    }

    /// <summary>
    /// Builds a warning for the latest error. If only numbers in the text differ from the recorded warning, returns the recorded
    /// one, because every change costs a write to the Raft log.
    /// </summary>
    private static NodeWarning WithError(ClusterSession session, NodeWarningKind kind, InstanceId instance, string error)
    {
        var warning = new NodeWarning(kind, $"{instance}") { Detail = Clip.AtWord(error, NodeWarning.MaxDetailLength) };
        var recorded = session.Store.Read().State.Nodes.Find(new NodeId(session.NodeId))?.Warnings ?? NodeWarnings.Empty;
        return recorded.FirstOrDefault(old => WithoutNumbers(old) == WithoutNumbers(warning), warning);

        static NodeWarning WithoutNumbers(NodeWarning item) =>
            item with
            {
                Detail = string.Concat(item.Detail.Where(char.IsLetter)),
            };
    }

    /// <summary>
    /// Warns about standby copies whose first sync has failed. A slow first sync is not reported, because copying a large data
    /// folder may take hours.
    /// </summary>
    private static IEnumerable<NodeWarning> MissingStandbys(ClusterSession session, AgentContext agent)
    {
        var state = session.Store.Read().State;
        return from standby in agent.Standbys.All
            where standby.Value is { IsComplete: false, Error.Length: > 0 }
            let assignment = state.Running.Assignments.Find(standby.Key)
            where
                assignment?.Standby?.Value == session.NodeId
                && state.Nodes.Find(assignment.Node) is { IsUnresponsive: false, IsRemoved: false }
            where
                state.Running.StatusOf(assignment!) is { } status
                && session.Time.NowMs - state.PastMs(status.SinceMs) > FirstRoundGrace.TotalMilliseconds
            orderby standby.Key
            select WithError(session, NodeWarningKind.StandbyMissing, standby.Key, standby.Value.Error);
    }

    /// <summary>
    /// Warns about instances that crash frequently. Instances in a crash loop are excluded, because a separate alert covers them.
    /// </summary>
    private static IEnumerable<NodeWarning> CrashingInstances(ClusterSession session, AgentContext agent)
    {
        var running = session.Store.Read().State.Running;
        return from assignment in running.Assignments.On(new NodeId(session.NodeId))
            where assignment.Wanted && agent.Crashes.AreFrequent(assignment, session.Time.Now)
            where running.StatusOf(assignment)?.State is not (InstanceState.CrashLoop or InstanceState.GaveUp)
            select new NodeWarning(NodeWarningKind.FrequentCrashes, $"{assignment.Instance}");
    }

    /// <summary>
    /// Returns the instances whose standby copy is out of date. Instances on unresponsive nodes are left out: their data cannot
    /// be copied, and the node has its own alert.
    /// </summary>
    private static IEnumerable<InstanceId> StaleStandbys(ClusterSession session, AgentContext context)
    {
        var state = session.Store.Read().State;
        return from assignment in state.Running.Assignments.All
            where
                assignment.Standby?.Value == session.NodeId
                && state.Nodes.Find(assignment.Node) is { IsUnresponsive: false, IsRemoved: false }
            let interval = TimeSpan.FromMilliseconds(Standbys.IntervalMs(state.Settings, assignment.Spec))
            let maxAgeMs = Standbys.IsContinuous(assignment.Spec)
                ? MaxMissedRounds * Standbys.MaxContinuousLagMs
                : Math.Max(MaxMissedRounds * interval.TotalMilliseconds, MinStandbyAge.TotalMilliseconds)
            where
                interval > TimeSpan.Zero
                && context.Standbys.Find(assignment.Instance) is { IsComplete: true } copy
                && session.Time.NowMs - state.PastMs(copy.SnapshotTimeMs) > maxAgeMs
            select assignment.Instance;
    }
}

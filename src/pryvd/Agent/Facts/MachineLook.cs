using Pryvd.Agent.Runner;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Sessions;

namespace Pryvd.Agent.Facts;

/// <summary>Detects conditions on this machine that need an operator and that other nodes cannot see.</summary>
internal static class MachineLook
{
    /// <summary>Debian packages create this file when they need a reboot.</summary>
    private const string RebootFile = "/run/reboot-required";

    /// <summary>A few standby rounds may fail or run long without harm.</summary>
    private const int MissedRounds = 3;

    private static readonly TimeSpan LeastAge = TimeSpan.FromMinutes(5);

    /// <summary>A round may fail while the instance is still starting.</summary>
    private static readonly TimeSpan FirstRoundGrace = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan Soon = TimeSpan.FromDays(14);

    /// <summary>Returns the current warnings.</summary>
    /// <param name="session">Null while the node has no session.</param>
    /// <param name="parts">Null while the agent is between sessions.</param>
    /// <param name="dashboardUntil">Expiry of the dashboard's certificate, or null if it has none.</param>
    public static IEnumerable<NodeWarning> Of(ClusterSession? session, AgentParts? parts, DateTimeOffset? dashboardUntil)
    {
        if (File.Exists(RebootFile))
        {
            yield return new NodeWarning(NodeWarningKind.RebootRequired);
        }

        if (session is null)
        {
            yield break;
        }

        if (dashboardUntil is { } until && until - session.Time.Now < Soon)
        {
            yield return new NodeWarning(NodeWarningKind.DashboardCertificateExpiring, "", until.ToUnixTimeMilliseconds());
        }

        foreach (var need in parts?.Certificates.Ending ?? [])
        {
            yield return need;
        }

        foreach (var left in parts?.LeftData.All ?? [])
        {
            yield return left;
        }

        foreach (var warning in parts is null ? [] : MissingStandbys(session, parts).Concat(CrashingInstances(session, parts)))
        {
            yield return warning;
        }

        foreach (var instance in parts is null ? [] : OldStandbys(session, parts))
        {
            yield return new NodeWarning(NodeWarningKind.StandbyOutdated, $"{instance}");
        }
    }

    /// <summary>The first copy of a large home may take hours, so only a failed round counts.</summary>
    private static IEnumerable<NodeWarning> MissingStandbys(ClusterSession session, AgentParts agent)
    {
        var state = session.Store.Read().State;
        return from standby in agent.Standbys.All
               where standby.Value is { IsWhole: false, Problem.Length: > 0 }
               let assignment = state.Running.Assignments.Find(standby.Key)
               where assignment?.Standby?.Value == session.NodeId && state.Nodes.Find(assignment.Node) is { IsSilent: false, IsGone: false }
               where state.Running.StatusOf(assignment!) is { } status && session.Time.NowMs - state.PastMs(status.SinceMs) > FirstRoundGrace.TotalMilliseconds
               orderby standby.Key
               select new NodeWarning(NodeWarningKind.StandbyMissing, $"{standby.Key}");
    }

    /// <summary>A crash loop has an alert of its own.</summary>
    private static IEnumerable<NodeWarning> CrashingInstances(ClusterSession session, AgentParts agent)
    {
        var running = session.Store.Read().State.Running;
        return from assignment in running.Assignments.On(new NodeId(session.NodeId))
               where assignment.Wanted && agent.Crashes.AreFrequent(assignment, session.Time.Now)
               where running.StatusOf(assignment)?.State is not (InstanceState.CrashLoop or InstanceState.GaveUp)
               select new NodeWarning(NodeWarningKind.FrequentCrashes, $"{assignment.Instance}");
    }

    /// <summary>
    /// Skips instances whose home node is unresponsive: they cannot be copied, and that node has its own alert.
    /// </summary>
    private static IEnumerable<InstanceId> OldStandbys(ClusterSession session, AgentParts parts)
    {
        var state = session.Store.Read().State;
        return from held in state.Running.Assignments.All
               where held.Standby?.Value == session.NodeId && state.Nodes.Find(held.Node) is { IsSilent: false, IsGone: false }
               let each = TimeSpan.FromMilliseconds(Standbys.EachMs(state.Settings, held.Spec))
               where each > TimeSpan.Zero && parts.Standbys.Find(held.Instance) is { IsWhole: true } copy
                   && session.Time.NowMs - state.PastMs(copy.MomentMs) > Math.Max(MissedRounds * each.TotalMilliseconds, LeastAge.TotalMilliseconds)
               select held.Instance;
    }
}

using Pryvd.Agent.Runner;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Sessions;

namespace Pryvd.Agent.Facts;

/// <summary>What this machine needs a person for, and only it can see.</summary>
internal static class MachineLook
{
    /// <summary>Debian's packages make it when they need a reboot.</summary>
    private const string RebootFile = "/run/reboot-required";

    /// <summary>A few rounds may fail without harm, and one may take long.</summary>
    private const int MissedRounds = 3;

    private static readonly TimeSpan LeastAge = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan Soon = TimeSpan.FromDays(14);

    /// <param name="session">Null between two memberships.</param>
    /// <param name="parts">Of the agent; null between two sessions.</param>
    /// <param name="dashboardUntil">When the certificate of the dashboard ends; null where it has none.</param>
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

        foreach (var instance in parts is null ? [] : OldStandbys(session, parts))
        {
            yield return new NodeWarning(NodeWarningKind.StandbyOutdated, $"{instance}");
        }
    }

    /// <summary>While the home is not heard nobody can copy it, and its node is named for that.</summary>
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

using Pryvd.Commands;
using Pryvd.Model;

namespace Pryvd.Leader;

/// <summary>
/// After a restart of all nodes, the cluster time continues from the last command. The leader therefore records the time with a
/// command of its own when no other command has done so.
/// </summary>
internal static class TimeRecords
{
    /// <summary>Whether the last command is an hour old, or a credential has expired since then.</summary>
    public static bool IsDue(ClusterState state, long nowMs) =>
        nowMs - state.TimeMs >= Deletions.WriteIntervalMs
        || state.Grants.Values.Any(grant => grant.IsActive(state.TimeMs) && !grant.IsActive(nowMs));
}

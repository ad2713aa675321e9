using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Notices;
using Pryvd.Planning;

namespace Pryvd.Api;

/// <summary>
/// Reports instances that accept no writes because failover is blocked: an unavailable copy may have newer data than the running
/// ones.
/// </summary>
internal static class TakeoverNotices
{
    /// <param name="nowMs">The cluster time.</param>
    public static IEnumerable<Notice> Of(ClusterState state, long nowMs) =>
        from held in state.Running.Assignments.All
        where held is { Role: InstanceRole.Primary, Wanted: true, AwaitingMs: > 0 }
        let text = Of(state, held, nowMs)
        where text is not null
        select new Notice(AlertCode.FailoverBlocked, $"instance/{held.Instance.First}", text);

    /// <summary>Returns null if the instance is not waiting for another copy.</summary>
    public static string? Of(ClusterState state, Assignment primary, long nowMs)
    {
        if (Succession.AwaitedSince(state, primary) is not { } since)
        {
            return null;
        }

        var awaited = string.Join(" or ", Succession.Missing(state, primary).Append(primary).Select(copy => $"{copy.Instance} on {state.Nodes.Find(copy.Node)?.Name}"));
        var heir = state.Running.Assignments.CopiesOf(primary.Instance).Where(copy => copy.Role == InstanceRole.Follower && Succession.IsThere(state, copy)).OrderByDescending(copy => copy.InSync).ThenByDescending(copy => copy.SyncMs).FirstOrDefault();
        var waits = $"{primary.Instance.First} has taken no writes for {Age.Of(nowMs - since)}: it waits for {awaited}";
        return heir is null ? $"{waits}, because no other copy is healthy." : $"{waits}, which may have writes that {heir.Instance} lacks. "
            + (Succession.TroubleOf(state, primary) is { } trouble ? trouble.Text
                : $"'pryvd component switchover {primary.Instance.First} --accept-loss' lets {heir.Instance} take over and loses {Loss(state, heir, nowMs)}; 'pryvd component explain {primary.Instance}' says more.");
    }

    private static string Loss(ClusterState state, Assignment heir, long nowMs)
    {
        if (heir.InSync)
        {
            return "those writes";
        }

        return heir.SyncMs == 0 ? "all that it has not copied yet" : $"what was written since it fell behind, {Age.Of(nowMs - state.PastMs(heir.SyncMs))} ago";
    }
}

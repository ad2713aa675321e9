using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>
/// Decides which replica may replace a failed primary, and which replicas to wait for, so that no acknowledged write is lost
/// (H3). The records show which followers had all of the primary's data (<see cref="Assignment.InSync"/>). While one of those is
/// unavailable, it may have more data than any other.
/// </summary>
public static class Succession
{
    /// <summary>
    /// Nodes of version 0.2 do not know these records. Until all nodes do, the most up-to-date healthy replica takes over.
    /// </summary>
    public static bool IsKnown(ClusterState state) => CommandVersions.Behind(state, CommandVersions.Third) is null;

    /// <summary>Whether the replica is running and its node is responsive.</summary>
    public static bool IsThere(ClusterState state, Assignment copy) =>
        state.Nodes.Find(copy.Node) is { IsSilent: false, IsGone: false } && state.Running.IsServing(copy);

    /// <summary>Returns the followers that were in sync and whose position is currently unknown.</summary>
    public static IReadOnlyList<Assignment> Missing(ClusterState state, Assignment primary) =>
        [.. state.Running.Assignments.CopiesOf(primary.Instance).Where(copy => copy is { Role: InstanceRole.Follower, InSync: true } && !IsThere(state, copy))];

    /// <summary>
    /// Returns the condition of a node that may have writes that others lack. The writes are available again once the node is
    /// repaired, so they must not be discarded before that.
    /// </summary>
    public static NodeTrouble? TroubleOf(ClusterState state, Assignment primary) =>
        Missing(state, primary).Append(primary).Select(copy => state.Nodes.Find(copy.Node)).FirstOrDefault(node => node is { MayBeGivenUp: false })?.Trouble;

    /// <summary>
    /// Returns the cluster time since which the takeover has been waiting for other replicas, or null if it is not waiting.
    /// </summary>
    public static long? AwaitedSince(ClusterState state, Assignment primary) =>
        primary.AwaitingMs > 0 && state.PastMs(primary.AwaitingMs) is var since && since >= state.PastMs(state.Running.StatusOf(primary)?.SinceMs ?? 0) ? since : null;

    /// <summary>Returns the followers that may take over, the most up-to-date first.</summary>
    internal static List<Sorted> Heirs(PlanInput input, Assignment primary, IEnumerable<Sorted> telling) => [.. telling
        .Where(item => PositionOf(input, item) is not null && (!IsKnown(input.State) || item.Assignment!.InSync || HasAllOf(input, primary, item.Assignment!)))
        .OrderByDescending(item => PositionOf(input, item)).ThenBy(item => item.Instance)];

    /// <summary>
    /// Describes a wait that only other nodes or an operator can end, or returns null if nothing blocks the takeover.
    /// </summary>
    internal static string? Obstacle(PlanInput input, Assignment primary, List<Sorted> telling)
    {
        var best = telling.Where(item => PositionOf(input, item) is not null).OrderByDescending(item => PositionOf(input, item)).FirstOrDefault();
        if (best is null)
        {
            return $"no other copy can take over: their position hooks fail{Command(input, primary, telling[0], "anyway")}";
        }

        List<Assignment> missing = !IsKnown(input.State) ? []
            : [.. Missing(input.State, primary), .. telling.Where(item => item.Assignment!.InSync && PositionOf(input, item) is null).Select(item => item.Assignment!)];
        if (missing.Count > 0)
        {
            return $"waiting for {string.Join(" and ", missing.Select(copy => Named(input, copy)))}, because writes may be there that {best.Instance} lacks{Command(input, primary, best, "without them")}";
        }

        return Heirs(input, primary, telling).Count > 0
            ? null
            : $"waiting for {primary.Instance}, because {best.Instance} {Lack(input, best.Assignment!)}{Command(input, primary, best, "anyway")}";
    }

    /// <summary>
    /// Whether the follower has reached the position that the primary last reported. A component may report no position for its
    /// primary.
    /// </summary>
    internal static bool HasAllOf(PlanInput input, Assignment primary, Assignment follower)
    {
        var (there, here) = (input.FormerPositionOf(primary), input.PositionOf(follower));
        return here is { Value: { } position } && here.Generation == follower.Generation && there is not null
            && (there.Value is { } first ? position >= first : input.PositionOf(primary)?.Value is null && input.Running.StatusOf(primary)?.State == InstanceState.Healthy);
    }

    private static long? PositionOf(PlanInput input, Sorted copy) => input.PositionOf(copy.Assignment!)?.Value;

    private static string Named(PlanInput input, Assignment copy)
    {
        var (node, status) = (input.State.Nodes.Find(copy.Node), input.Running.StatusOf(copy));
        string state;
        if (node is null or { IsSilent: true } or { IsGone: true })
        {
            state = node?.State.Word() ?? "gone";
        }
        else if (status is null)
        {
            state = "about to start";
        }
        else if (status.State == InstanceState.Healthy)
        {
            state = $"its hook {HookNames.Position} fails";
        }
        else
        {
            state = $"{status.State.Word()} for {Age.Of(input.TimeMs - input.State.PastMs(status.SinceMs))}";
        }

        return $"{copy.Instance} on node {input.NameOf(copy.Node)} ({state})";
    }

    private static string Lack(PlanInput input, Assignment copy) =>
        copy.SyncMs == 0 ? "never had all of its data" : $"lacks what was written in the last {Age.Of(input.TimeMs - input.State.PastMs(copy.SyncMs))}";

    private static string Command(PlanInput input, Assignment primary, Sorted best, string how) => TroubleOf(input.State, primary) is { } trouble
        ? $". {trouble.Text}"
        : $"; 'pryvd component switchover {best.Instance.First} --accept-loss' lets {best.Instance} take over {how}";
}

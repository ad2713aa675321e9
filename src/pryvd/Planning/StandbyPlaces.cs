using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Planning;

/// <summary>
/// Chooses the standby node of each instance (S8), preferring a node in another failure domain that could run the instance. A
/// standby stays on its node until the node is drained, is removed, or has been dead for the failover delay. Nothing changes
/// while the home node is unavailable, because the standby may be the last copy.
/// </summary>
internal static class StandbyPlaces
{
    /// <summary>Limits the decisions per plan, because each one scans all nodes.</summary>
    private const int Most = 100;

    public static void Plan(PlanDraft draft)
    {
        var input = draft.Input;
        foreach (var item in draft.Sorted.Where(item => item.Assignment?.History.FormerStandby is not null))
        {
            PlanHandover(draft, item, item.Assignment!);
        }

        var due = draft.Sorted.Where(item => IsDue(input, item)).Take(Most).ToList();
        if (due.Count == 0 || CommandVersions.Behind(input.State, CommandVersions.Fourth) is not null)
        {
            return;
        }

        var kept = input.Running.Assignments.All.Where(held => held.Standby is not null).GroupBy(held => held.Standby!.Value).ToDictionary(node => node.Key, node => node.Count());
        foreach (var item in due)
        {
            if (Standbys.EachMs(input.State.Settings, item.Assignment!.Spec) == 0)
            {
                draft.Keep(item, null, "it no longer needs a standby");
            }
            else if (Best(draft, item.Assignment, kept) is { } slot)
            {
                kept[slot.Node.Id] = kept.GetValueOrDefault(slot.Node.Id) + 1;
                draft.Keep(item, slot, $"{Why(input, item.Assignment)}; node {slot.Node.Name} fits best{Where(draft, item.Assignment, slot)}");
            }
        }
    }

    /// <summary>A handover ends when the new node has a complete copy. It is undone if the home is lost before that.</summary>
    private static void PlanHandover(PlanDraft draft, Sorted item, Assignment held)
    {
        var input = draft.Input;
        var (successor, former) = (draft.Pool.Find(held.Standby!.Value), draft.Pool.Find(held.History.FormerStandby!.Value));
        var copy = input.StandbyOf(held);
        if (successor is not null && copy is { IsWhole: true })
        {
            draft.Keep(item, successor, $"node {successor.Node.Name} has a complete copy of its standby", DecisionAction.StandbyReady);
            return;
        }

        // A successor that has not reported to this leader yet may have the newer copy.
        var hasNoCopy = successor is null || successor.Node.IsSilent || input.View.Find(successor.Node.Id) is not null;
        if (hasNoCopy && former is { Node.IsSilent: false } && CopyPolicy.IsHomeUnavailable(input.State, held))
        {
            draft.Keep(item, former, $"its home is unavailable, and only node {former.Node.Name} has a complete standby");
            return;
        }

        draft.Watch();
    }

    /// <summary>Describes where an instance's standby is, or why it has none. Returns null if it needs none.</summary>
    public static string? Explain(PlanDraft draft, Assignment held)
    {
        var isWanted = Standbys.EachMs(draft.Input.State.Settings, held.Spec) > 0;
        if (held.Standby is { } keeper && draft.Pool.Find(keeper) is { } slot)
        {
            return $"node {slot.Node.Name} keeps its standby{Where(draft, held, slot)}";
        }

        if (!isWanted)
        {
            return null;
        }

        if (!held.HomeMade)
        {
            return "it gets a standby when its home has been created";
        }

        if (CommandVersions.Behind(draft.Input.State, CommandVersions.Fourth) is { } behind)
        {
            return $"it gets a standby when node {behind.Name} has a newer version";
        }

        return Best(draft, held, []) is null ? "no other node can keep a standby of it" : "it gets a standby with the next plan";
    }

    private static bool IsDue(PlanInput input, Sorted item)
    {
        if (item is not { Bucket: not (Bucket.Remove or Bucket.Lost), Assignment: { HomeMade: true } held } || input.State.Nodes.Find(held.Node) is null or { IsGone: true } or { IsSilent: true })
        {
            return false;
        }

        var isWanted = Standbys.EachMs(input.State.Settings, held.Spec) > 0;
        return held.Standby is null ? isWanted
            : !CopyPolicy.IsHomeUnavailable(input.State, held) && (!isWanted || WhyNot(input, held, held.Standby.Value) is not null);
    }

    private static string Why(PlanInput input, Assignment held) => held.Standby is { } keeper ? $"its standby leaves node {input.NameOf(keeper)}, which {WhyNot(input, held, keeper)}" : "it wants a standby";

    /// <summary>Returns the reason why a node can no longer hold the standby, or null if it can.</summary>
    private static string? WhyNot(PlanInput input, Assignment held, NodeId keeper) => input.State.Nodes.Find(keeper) switch
    {
        null or { IsGone: true } => "was removed from the cluster",
        { State: NodeState.Draining or NodeState.Decommissioning } node => $"is {node.State.Word()}",
        { State: NodeState.Dead } when input.View.SilenceOf(keeper, input.Now) >= TimeSpan.FromMilliseconds(input.State.Settings.StandbyAfterMs) => "is dead",
        { } node when held.Spec.StaysIn is { Length: > 0 } key && input.State.Nodes.Find(held.Node) is { } home && Stays.TagOf(node, key) != Stays.TagOf(home, key) => $"has another {key} than its home",
        _ => null,
    };

    /// <summary>
    /// Prefers another failure domain than the home's, widest first, then a node that could run the instance, then the one with
    /// the fewest standbys, then the one with the most free capacity.
    /// </summary>
    private static NodeSlot? Best(PlanDraft draft, Assignment held, Dictionary<NodeId, int> kept) => draft.Pool.All
        .Where(slot => slot.Node.Id != held.Node && slot.Node.Id != held.Standby && slot.Bar is null && Obstacle.OfTags(slot, Stays.SpecOf(draft.Input.State, held.Instance, held.Spec)) is null)
        .OrderBy(slot => Shared(draft, held, slot), StringComparer.Ordinal)
        .ThenBy(slot => Obstacle.OfRoom(slot, held.Spec, held.Instance, Resources.None, parallel: null) is not null)
        .ThenBy(slot => kept.GetValueOrDefault(slot.Node.Id))
        .ThenBy(slot => slot, Comparer<NodeSlot>.Create(Rank.CompareRoom))
        .FirstOrDefault();

    /// <summary>
    /// Returns one letter per failure domain, widest first: 'b' if both nodes share the domain, and 'a' if they do not.
    /// </summary>
    private static string Shared(PlanDraft draft, Assignment held, NodeSlot slot) => draft.Pool.Find(held.Node) is { } home
        ? string.Concat(held.Spec.Spread.Select(domain => Tags.ValueOf(slot, domain) == Tags.ValueOf(home, domain) ? 'b' : 'a'))
        : "";

    private static string Where(PlanDraft draft, Assignment held, NodeSlot slot) => Shared(draft, held, slot).IndexOf('a', StringComparison.Ordinal) is >= 0 and var at
        ? $", in another {held.Spec.Spread[at]} than its home" : "";
}

using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;
using Pryvd.Planning;

namespace Pryvd.Alerts;

/// <summary>Reports work on components that waits for a person, and instances that are no longer spread.</summary>
internal static class OperationAlerts
{
    /// <param name="reportedUpdates">The components whose update already has a notice.</param>
    public static IEnumerable<Notice> Collect(ClusterState state, ICollection<string> reportedUpdates)
    {
        var workers = state
            .Nodes.Active.Where(node =>
                node is { State: NodeState.Ready, Cordoned: false, Role: not NodeRole.Witness } && node.Has(Duty.Worker)
            )
            .Select(SlotOf)
            .ToList();
        var hasDomains = new Dictionary<string, bool>(StringComparer.Ordinal);
        bool HasDomains(string key) =>
            hasDomains.TryGetValue(key, out var known)
                ? known
                : hasDomains[key] = workers.DistinctBy(slot => Tags.ValueOf(slot, key)).Skip(1).Any();

        foreach (
            var component in state.Running.Components.Values.Where(component => component is { Stopped: false, Deleting: false })
        )
        {
            if (
                component.Blocked is { Operation: not BlockedOperation.Standby } blocked
                && !(blocked.Operation == BlockedOperation.Update && reportedUpdates.Contains(component.Name))
            )
            {
                yield return Describe(state, component, blocked);
            }

            if (
                component.Spec
                    is { Copies: > 1, Kind: not MemberKind.Spread, OnEachNode: false, StaysIn: "", Schedule: null, Cloned: null }
                && !RunOnce.AppliesTo(component.Spec)
                && component.Spec.Spread.Any(HasDomains)
                && FindCrowding(state, component, workers) is { } crowding
            )
            {
                yield return new Notice(AlertCode.SpreadViolated, $"component/{component.Name}", crowding);
            }
        }
    }

    private static Notice Describe(ClusterState state, Component component, Blockage blocked) =>
        new(
            blocked.Operation == BlockedOperation.Update ? AlertCode.UpdateStopped : AlertCode.OperationBlocked,
            $"component/{component.Name}",
            $"The {blocked.Operation.Word()} of {state.NameOf(blocked.Instance)} cannot proceed: {Sentence.WithPeriod(blocked.Reason)}"
        )
        {
            Command = Suggestion.Explain.For(state, blocked.Instance),
        };

    private static string? FindCrowding(ClusterState state, Component component, List<NodeSlot> workers)
    {
        var placed = (
            from assignment in state.Running.Assignments.ForComponent(component.Name)
            let node = state.Nodes.Find(assignment.Node)
            where node is { IsRemoved: false } && component.Spec.Has(assignment.Instance)
            select (assignment.Instance, Slot: SlotOf(node))
        ).ToList();
        foreach (var key in component.Spec.Spread)
        {
            var byDomain = placed.ToLookup(item => Tags.ValueOf(item.Slot, key) ?? "", item => item.Instance);
            if (
                byDomain.MaxBy(domain => domain.Count()) is { } crowded
                && crowded.Count() > 1
                && workers.Find(slot =>
                    !byDomain.Contains(Tags.ValueOf(slot, key) ?? "") && Obstacle.FindInTags(slot, component.Spec) is null
                )
                    is { } free
            )
            {
                var remedy = component.Spec.MayRunElsewhere
                    ? "An instance moves by itself when all are healthy and there is room"
                    : $"'{Suggestion.Move.For(state, crowded.Last())} --to {free.Node.Name}' spreads them";
                return $"{crowded.Count()} instances of {component.Name} are in {key} '{crowded.Key}', and none is in '{Tags.ValueOf(free, key)}'. {remedy}.";
            }
        }

        return null;
    }

    private static NodeSlot SlotOf(Node node) => new(node, null, node.EffectiveTags, null);
}

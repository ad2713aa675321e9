using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Operations;

/// <summary>Checks whether the cluster is healthy enough to take one more node out of service.</summary>
internal static class ClusterHealth
{
    /// <summary>Describes what must become healthy first, or returns null if everything is healthy.</summary>
    public static string? Trouble(StepInput input)
    {
        var state = input.State;
        var away = state.Nodes.Living.FirstOrDefault(node => !input.Hears(node.Id) && (!node.Member.IsNone || state.Running.Assignments.On(node.Id).Any()));
        return away is not null
            ? $"waiting for an answer from {away.Name}, which {(away.Member.IsNone ? "has instances" : "may vote")}{((away.Trouble?.Text ?? DiskCopies.Advice(away)) is { } advice ? $". {advice}" : $"; if it is permanently lost: 'pryvd node decommission {away.Name}'")}"
            : state.Running.Components.Values.Where(component => component is { Stopped: false, Deleting: false } && !input.Ignored.Contains(component.Name)).Select(component => TroubleOf(input, component)).FirstOrDefault(trouble => trouble is not null);
    }

    /// <summary>Describes what must become healthy on one node, or returns null if everything on it is healthy.</summary>
    public static string? Trouble(StepInput input, Node node) => !input.Hears(node.Id)
        ? $"waiting until {node.Name} answers and has caught up"
        : input.State.Running.Assignments.On(node.Id).Where(held => held.Wanted && !input.Ignored.Contains(held.Instance.Component)).Select(held => TroubleOf(input, held)).FirstOrDefault(trouble => trouble is not null);

    private static string? TroubleOf(StepInput input, Component component)
    {
        var there = input.State.Running.Assignments.Of(component.Name).ToList();
        if (component.Spec.Schedule is not null)
        {
            return null;
        }

        if (there.Count < component.Spec.Copies)
        {
            return $"waiting until all {component.Spec.Copies} instances of {component.Name} have a node; 'pryvd component show {component.Name}' shows them";
        }

        return there.Any(held => !held.Wanted || held.SpecVersion != component.Version)
            ? $"waiting until no instance of {component.Name} is being moved or updated"
            : there.Select(held => TroubleOf(input, held)).FirstOrDefault(trouble => trouble is not null);
    }

    private static string? TroubleOf(StepInput input, Assignment held)
    {
        var status = input.State.Running.StatusOf(held);
        if (!input.HasTold(held))
        {
            return $"waiting for a report on {held.Instance}";
        }

        return input.State.Running.IsWell(held) || RunOnce.HasGivenUp(held, status)
            ? null
            : $"waiting until {held.Instance} is healthy; it is {(status?.State ?? InstanceState.Pending).Word()}, and 'pryvd component explain {held.Instance}' shows why";
    }
}

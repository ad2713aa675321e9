using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;

namespace Pryvd.Operations;

/// <summary>Checks whether the cluster is healthy enough to take one more node out of service.</summary>
internal static class ClusterHealth
{
    /// <summary>Describes what must become healthy first, or returns null if everything is healthy.</summary>
    /// <param name="next">The node that is to be taken out of service.</param>
    public static string? FindBlocker(StepInput input, NodeId next)
    {
        var state = input.State;

        // Another member in maintenance may be switched off. The quorum budget says whether the cluster can spare one more.
        bool IsExpected(Node node) => !node.Member.IsNone && (node.Id == next || node.State != NodeState.Maintenance);

        var unresponsive = state.Nodes.Active.FirstOrDefault(node =>
            !input.IsResponsive(node.Id) && (IsExpected(node) || state.Running.Assignments.On(node.Id).Any())
        );
        return unresponsive is not null ? DescribeWaitFor(unresponsive) : FindUnhealthyComponent(input);
    }

    /// <summary>Describes a component that must become healthy, or returns null if all are healthy.</summary>
    public static string? FindUnhealthyComponent(StepInput input) =>
        input
            .State.Running.Components.Values.Where(component =>
                component is { Stopped: false, Deleting: false } && !input.Ignored.Contains(component.Name)
            )
            .Select(component => BlockerOf(input, component))
            .FirstOrDefault(blocker => blocker is not null);

    /// <summary>Describes what must become healthy on one node, or returns null if everything on it is healthy.</summary>
    public static string? FindBlockerOn(StepInput input, Node node) =>
        !input.IsResponsive(node.Id)
            ? $"waiting until {node.Name} answers and has caught up"
            : input
                .State.Running.Assignments.On(node.Id)
                .Where(assignment => assignment.Wanted && !input.Ignored.Contains(assignment.Instance.Component))
                .Select(assignment => BlockerOf(input, assignment))
                .FirstOrDefault(blocker => blocker is not null);

    private static string? BlockerOf(StepInput input, Component component)
    {
        var assignments = input.State.Running.Assignments.ForComponent(component.Name).ToList();
        if (component.Spec.Schedule is not null)
        {
            return null;
        }

        if (assignments.Count < component.Spec.Copies)
        {
            return $"waiting until all {component.Spec.Copies} instances of {component.Name} have a node; '{Suggestion.Show.For(component.Name)}' shows them";
        }

        return assignments.Any(assignment => !assignment.Wanted || assignment.SpecVersion != component.Version)
            ? $"waiting until {component.Name} is not being moved or updated"
            : assignments.Select(assignment => BlockerOf(input, assignment)).FirstOrDefault(blocker => blocker is not null);
    }

    private static string? BlockerOf(StepInput input, Assignment assignment)
    {
        var status = input.State.Running.StatusOf(assignment);
        if (!input.HasReported(assignment))
        {
            return $"waiting for a report on {assignment.DisplayName}";
        }

        return input.State.Running.IsHealthyAndCurrent(assignment) || RunOnce.HasFailedPermanently(assignment, status)
            ? null
            : $"waiting until {assignment.DisplayName} is healthy; it is "
                + $"{(status?.State ?? InstanceState.Pending).Word()}, and '{Suggestion.Explain.For(assignment)}' "
                + "shows why";
    }

    private static string DescribeWaitFor(Node unresponsive)
    {
        var role = unresponsive.Member.IsNone ? "has instances" : "is a Raft member";
        var waiting = $"waiting for an answer from {unresponsive.Name}, which {role}";
        return (unresponsive.Condition?.Text ?? DiskCopies.Advice(unresponsive)) is { } advice
            ? $"{waiting}. {advice}"
            : $"{waiting}; if it is permanently lost: 'pryvd node decommission {unresponsive.Name}'";
    }
}

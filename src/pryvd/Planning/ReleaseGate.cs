using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>Delays the update of a component for a release that it must neither interrupt nor overtake.</summary>
internal static class ReleaseGate
{
    /// <summary>Returns why no running instance of the component may get its new version now, or null.</summary>
    public static string? FindWait(PlanInput input, Component component) =>
        FindRunningHook(input, component) ?? FindPendingRelease(input, component);

    /// <summary>The hook of an earlier version may be migrating data. It ends at its timeout at the latest.</summary>
    private static string? FindRunningHook(PlanInput input, Component component)
    {
        var releasing = RunningInstances(input, component)
            .FirstOrDefault(assignment =>
                assignment.Release > 0
                && assignment.RunVersion != component.RunVersion
                && input.Running.StatusOf(assignment)?.Reason == StatusReason.Releasing
            );
        return releasing is null
            ? null
            : $"the '{HookNames.Release}' hook of version {releasing.SpecVersion} is still running on {releasing.Instance}, "
                + $"and is not interrupted unless you run 'pryvd component stop {component.Name}'";
    }

    /// <summary>
    /// Components with a release go first, in the order of their names, and the rest of the batch follows. A component that
    /// serves nothing does not wait, because the release may need it: it may be a database that this update repairs.
    /// </summary>
    private static string? FindPendingRelease(PlanInput input, Component component)
    {
        if (
            component.Batch == 0
            || !component.Update.IsTrial
            || !RunningInstances(input, component).Any(input.Running.IsServing)
        )
        {
            return null;
        }

        var first = input.Running.Components.Values.FirstOrDefault(other =>
            other.Batch == component.Batch && IsReleasing(input, other)
        );
        return first is null || first.Name == component.Name
            ? null
            : $"{first.Name} was applied with it, and the release of {first.Name} must succeed first";
    }

    /// <summary>A release has succeeded once an instance is healthy with the new version.</summary>
    private static bool IsReleasing(PlanInput input, Component component) =>
        component is { Update.IsTrial: true, Stopped: false, Deleting: false }
        && ReleaseSteps.HasRelease(component.Spec)
        && input.Running.Assignments.ForComponent(component.Name).Any()
        && !input
            .Running.Assignments.ForComponent(component.Name)
            .Any(assignment => assignment.RunVersion == component.RunVersion && input.Running.IsHealthyAndCurrent(assignment));

    private static IEnumerable<Assignment> RunningInstances(PlanInput input, Component component) =>
        input
            .Running.Assignments.ForComponent(component.Name)
            .Where(assignment =>
                assignment.Wanted && input.State.Nodes.Find(assignment.Node) is { IsRemoved: false, State: not NodeState.Dead }
            );
}

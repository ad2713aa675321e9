using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;

namespace Pryvd.Planning;

/// <summary>Delays a component's update until its 'release' hook has run.</summary>
internal static class ReleaseGate
{
    /// <summary>Returns the reason why the component's running instances cannot be updated yet, or null if they can.</summary>
    public static string? FindWait(PlanInput input, Component component) =>
        FindRunningHook(input, component) ?? FindPendingRelease(input, component);

    /// <summary>
    /// Returns a reason to wait if an earlier version's 'release' hook is still running, because it may be migrating data. The
    /// hook's timeout limits the wait.
    /// </summary>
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
            : $"the '{HookNames.Release}' hook of version {releasing.SpecVersion} is still running on "
                + $"{releasing.DisplayName}. The hook is not interrupted unless you run '{Suggestion.Stop.For(component.Name)}'";
    }

    /// <summary>
    /// Orders the updates of components that were applied together. Components with a 'release' hook go first, in name order, and
    /// the others wait. A component that is down does not wait, because the hook may need it, for example a broken database that
    /// this update repairs.
    /// </summary>
    private static string? FindPendingRelease(PlanInput input, Component component)
    {
        if (component.Batch == 0 || !component.Update.IsTrial || !RunningInstances(input, component).Any(input.Running.IsServing))
        {
            return null;
        }

        var first = input.Running.Components.Values.FirstOrDefault(other =>
            other.Batch == component.Batch && IsReleasing(input, other)
        );
        return first is null || first.Name == component.Name
            ? null
            : $"{first.Name} was applied together with this project, and the release steps of {first.Name} must succeed "
                + "first";
    }

    /// <summary>
    /// Whether the component's 'release' hook has not succeeded yet. The hook counts as successful once an instance is healthy
    /// with the new version.
    /// </summary>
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

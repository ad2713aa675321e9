using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Planning;

/// <summary>The instances that a component should have, as far as any node can tell.</summary>
internal static class DesiredInstances
{
    /// <summary>
    /// Returns the instances that the component should have. The result is approximate for a component that runs on every node,
    /// because only the leader knows all node tags.
    /// </summary>
    public static IEnumerable<InstanceId> All(ClusterState state, Component component) =>
        !component.Spec.OnEachNode
            ? component.Spec.Instances()
            : state
                .Running.Assignments.ForComponent(component.Name)
                .Select(assignment => assignment.Instance)
                .Concat(PerNodePlanner.Missing(state, component.Spec, view: null).Select(missing => missing.Instance));

    /// <summary>Whether these are the extra copies of a service, and the project's main instance does not serve yet.</summary>
    public static bool AwaitOwner(ComponentTables running, Component component) =>
        component.Spec is { Kind: MemberKind.Spread, ProjectName: var owner }
        && !running.Assignments.ForComponent(owner).Any(running.IsServing);

    /// <summary>Returns the desired instances that are not assigned to a node yet.</summary>
    public static IEnumerable<InstanceId> Unplaced(ClusterState state, Component component) =>
        component.Deleting || component.Stopped
            ? []
            : All(state, component).Except(state.Running.Assignments.ForComponent(component.Name).Select(item => item.Instance));
}

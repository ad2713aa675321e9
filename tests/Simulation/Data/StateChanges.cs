using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Simulation.Data;

/// <summary>Describes for the trace what a command has changed.</summary>
internal static class StateChanges
{
    public static IEnumerable<string> Describe(ClusterState before, ClusterState after) => Lines(after).Except(Lines(before));

    /// <summary>The parts of the state that tell how far operations are.</summary>
    public static string Progress(ClusterState state) =>
        string.Join(
            "; ",
            [
                .. state.Jobs.Values.Where(job => job.IsOpen).Select(job => $"{job.Kind} {job.Step} {job.State}"),
                .. state.Running.Components.Values.Select(Describe),
                .. state.Running.Assignments.All.Select(item =>
                    $"{item.Node} version {item.SpecVersion} wanted {item.Wanted} {item.History.Lineage}"
                ),
                .. state.Nodes.Active.Where(node => node.State is NodeState.Dead or NodeState.Decommissioning).Select(Describe),
            ]
        );

    private static IEnumerable<string> Lines(ClusterState state) =>
        [
            .. state.Nodes.Active.Select(Describe),
            .. state.Running.Components.Values.Select(Describe),
            .. state.Jobs.Values.Select(Describe),
            .. state.Running.Assignments.All.Select(assignment => Describe(state, assignment)),
        ];

    private static string Describe(Node node) => $"node {node.Name} is {node.State}";

    private static string Describe(Component component) =>
        $"{component.Name} version {component.Version}: '{string.Join(' ', component.Spec.Command)}' count {component.Spec.Count}"
        + $" update {component.Update.Stage}{(component.Deleting ? " deleting" : "")}";

    private static string Describe(Job job) =>
        $"job {job.Id} {job.Kind} {job.Subjects.FirstOrDefault()} {job.State} at {job.Step}"
        + (job.IsOpen ? "" : $": {job.Message}");

    private static string Describe(ClusterState state, Assignment assignment) =>
        $"{assignment.Instance} on {assignment.Node} version {assignment.SpecVersion}"
        + (assignment.Wanted ? " wanted" : " unwanted")
        + $" standby {assignment.Standby?.Value ?? "none"}"
        + (assignment.History.Sync.Next is { } next ? $" next {next}" : "")
        + $": {state.Running.StatusOf(assignment)?.State}";
}

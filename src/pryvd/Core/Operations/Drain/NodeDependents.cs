using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Operations;

/// <summary>Describes the instances and standbys that are affected when a machine is switched off.</summary>
internal static class NodeDependents
{
    /// <param name="leftovers">The instances that have moved away, but whose process has not exited yet.</param>
    /// <returns>One sentence for each kind. Empty if nothing depends on the machine.</returns>
    public static IEnumerable<string> Describe(ClusterState state, Node node, IEnumerable<InstanceId> leftovers)
    {
        var running = state.Running.Assignments.On(node.Id).Where(assignment => MayRun(state, assignment));
        if (Names(running.Select(assignment => assignment.Instance).Concat(leftovers)) is { } instances)
        {
            yield return $"These projects stop with {node.Name}, and do not fail over: {instances}. To move them first, run "
                + $"'pryvd node restore {node.Name}' and 'pryvd node drain {node.Name}'.";
        }

        var copied = state.Running.Assignments.All.Where(assignment =>
            assignment.Standby == node.Id || assignment.History.PreviousStandby == node.Id
        );
        if (Names(copied.Select(assignment => assignment.Instance)) is { } standbys)
        {
            yield return $"{node.Name} has the standby of {standbys}, which cannot take over while the machine is off.";
        }
    }

    private static bool MayRun(ClusterState state, Assignment assignment)
    {
        var status = state.Running.StatusOf(assignment);
        return !RunOnce.IsDone(assignment, status) && (assignment.Wanted || status is { State: not InstanceState.Stopped });
    }

    private static string? Names(IEnumerable<InstanceId> instances) =>
        instances.Select(instance => $"{instance}").ToList() is { Count: > 0 } names ? JobMessages.Names(names) : null;
}

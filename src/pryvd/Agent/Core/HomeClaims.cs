using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Which of several copies of an instance's data is its home (invariant 11). Each copy has the number of the job that brought it, 0 for none. These numbers
/// only grow, so an old state of the cluster leads to nothing wrong.
/// </summary>
public static class HomeClaims
{
    /// <summary>The job that gave a home of this node to another one; null for none.</summary>
    public static long? GivenAwayBy(ClusterState state, NodeId self, InstanceId instance, long job) =>
        HolderOf(state, instance) is var (node, last) && node != self && last > job ? last : null;

    /// <summary>Whether a copy that a job brought here is no home, and will be none.</summary>
    public static bool IsAbandoned(ClusterState state, NodeId self, InstanceId instance, long job) =>
        IsOver(state, job) && HolderOf(state, instance) != (self, job);

    /// <summary>Whether a job has ended; one that this state does not know yet has not.</summary>
    public static bool IsOver(ClusterState state, long job) =>
        !state.Jobs.IsEmpty && job <= state.Jobs.Keys.Last() && state.Jobs.GetValueOrDefault(job) is not { IsOpen: true };

    /// <summary>Who has the home, and the job that brought it there.</summary>
    private static (NodeId Node, long Job) HolderOf(ClusterState state, InstanceId instance) =>
        state.Running.Assignments.Find(instance) is { } held ? (held.Node, held.HomeJob)
        : state.Running.LeftHomes.GetValueOrDefault(instance) is { } left ? (left.Node, left.Job)
        : default;
}

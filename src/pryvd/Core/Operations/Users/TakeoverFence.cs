using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Operations;

/// <summary>
/// Ensures that an instance no longer serves the users whose replicas take over. An instance that does not count as serving may
/// still accept writes: its machine may only be cut off, or its health check may only fail for a while.
/// </summary>
internal static class TakeoverFence
{
    /// <summary>Returns an error if only an operator can know whether the instance still runs.</summary>
    public static string? FindError(ClusterState state, InstanceId source, bool isMachineOff) =>
        !isMachineOff
        && state.Running.Assignments.ServingOf(source) is { } assignment
        && (!assignment.IsLeased || assignment.HasLiftedLease)
        && state.Nodes.Find(assignment.Node) is { IsRemoved: false, IsUnresponsive: true } node
            ? $"{source} may still accept writes on {node.Name}, which does not answer. Switch that machine off, and confirm "
                + "that with --machine-off"
            : null;

    /// <summary>Returns null once the source has stopped, or <see cref="NeedsRestart"/> covers it.</summary>
    public static StepResult? WaitBeforeAssigning(StepInput input, Assignment source, bool isMachineOff)
    {
        if (FindError(input.State, source.Instance, isMachineOff) is { } error)
        {
            return StepResult.RollBack(error);
        }

        if (!IsReachable(input.State, source))
        {
            return isMachineOff || input.IsFenced(source)
                ? null
                : StepResult.Wait($"waiting for the lease of {source.Instance} to expire");
        }

        // A restart is rejected for an instance that is about to stop, and may skip parts if it only applies changed settings.
        var isSettled = source.Wanted
            ? !input.IsBeingRemoved(source)
                && !input.State.Running.Components[source.Instance.Component].Stopped
                && input.State.Running.StatusOf(source)?.Reason != StatusReason.RestartAwaited
            : input.HasStopped(source);
        return isSettled ? null : StepResult.Wait($"waiting until {source.Instance} has stopped");
    }

    /// <summary>Whether the source may have a process. Its next one deletes the users who have left before it serves.</summary>
    public static bool NeedsRestart(ClusterState state, Assignment source) =>
        source.Wanted && IsReachable(state, source) && state.Running.StatusOf(source)?.State != InstanceState.DataLost;

    /// <summary>Returns null once the process from before the restart has ended.</summary>
    public static StepResult? WaitForRestart(StepInput input, Assignment source)
    {
        var hasEnded =
            input.State.Running.StatusOf(source)?.Restart == source.Restart
            || input.IsRemoved(source.Node)
            || (source.IsLeased && input.IsFenced(source))
            || (!source.Wanted && input.HasStopped(source));
        return hasEnded
            ? null
            : StepResult.Wait(
                $"waiting until {input.State.Nodes.Find(source.Node)!.Name} has restarted {source.Instance}, or is removed"
            );
    }

    private static bool IsReachable(ClusterState state, Assignment source) =>
        state.Nodes.Find(source.Node) is { IsRemoved: false, IsUnresponsive: false };
}

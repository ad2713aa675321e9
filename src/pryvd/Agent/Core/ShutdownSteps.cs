using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// The steps of an instance during a machine shutdown. The instance is first reported as unhealthy, so that routes exclude it,
/// and is stopped once the cluster has recorded that. Nothing is started.
/// </summary>
public static class ShutdownSteps
{
    public const string Reason = "its machine is shutting down";

    /// <summary>Everything is stopped after this time, even without an answer from the cluster.</summary>
    public const int TimeoutMs = 3_000;

    /// <summary>Returns the next shutdown step for an instance.</summary>
    /// <param name="stopsAtMs">When to stop the instance regardless of the cluster's record, on CLOCK_BOOTTIME.</param>
    /// <param name="nowMs">CLOCK_BOOTTIME.</param>
    public static LocalStep StepOf(InstanceRuntime runtime, long stopsAtMs, long nowMs)
    {
        if (runtime.IsIdle)
        {
            return LocalDiff.IsDone(runtime)
                ? LocalStep.Status(InstanceState.Stopped, StatusReason.Done)
                : LocalStep.Status(InstanceState.Stopped, Reason);
        }

        var next = runtime.Alive.FirstOrDefault(run => !runtime.StopRequested.Contains(run.Run));
        var canStop =
            runtime.Assignment is null || nowMs >= stopsAtMs || runtime.Recorded is not { State: InstanceState.Healthy };
        var step = LocalStep.Status(InstanceState.Unhealthy, Reason, canStop ? null : stopsAtMs);
        return next is null || runtime.Starting is not null || !canStop
            ? step
            : step with
            {
                Action = LocalAction.Stop,
                Run = next.Run,
            };
    }
}

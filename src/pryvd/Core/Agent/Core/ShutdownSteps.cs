using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Stops an instance during a machine shutdown. The instance is first reported as unhealthy, so that proxies stop routing to it,
/// and is stopped once the cluster has recorded this status. No instance is started.
/// </summary>
public static class ShutdownSteps
{
    public const string Reason = "its machine is shutting down";

    /// <summary>All instances are stopped after this timeout, even if the cluster has not responded.</summary>
    public const int TimeoutMs = 3_000;

    /// <summary>Returns the next shutdown step for an instance.</summary>
    /// <param name="stopsAtMs">
    /// The time, on CLOCK_BOOTTIME, at which the instance is stopped even if the cluster has not yet recorded it as unhealthy.
    /// </param>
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

using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Lets an instance with routes serve only while all of its parts do, even if its file names neither dependencies nor checks. The
/// routes wait for the other parts at a start, and the parts that others may use stop last.
/// </summary>
public sealed partial class AgentCore
{
    /// <summary>After this time from its start, a part that is not ready holds nothing back.</summary>
    private const int ReadinessTimeoutMs = 60_000;

    /// <summary>A slow first start may open its port this late. A port that opens later is not needed for a start.</summary>
    private const int ObservePortsMs = 600_000;

    /// <summary>From this number on, the kernel chooses ports at random.</summary>
    private const int FirstEphemeralPort = 32_768;

    private const int MaxKnownPorts = 4;

    /// <summary>Whether a part has no route, but may serve the parts that have one.</summary>
    private static bool IsBehindRoutes(Assignment assignment) =>
        assignment is { Spec.Routes.Count: > 0, IsAuxiliary: false, IsScheduledPart: false, PartCopy: 1 }
        && PartNetworks.HasOwnAddress(assignment)
        && ContainerSettings.UseNodeKernel(assignment.Spec.Container)
        && !RunOnce.AppliesTo(assignment.Spec)
        && !HasRoutes(assignment);

    /// <summary>Keeps a container without checks from counting as healthy until it listens as it did in its previous run.</summary>
    private LocalStep RequireExpectedPorts(InstanceRuntime runtime, LocalStep step)
    {
        if (
            step is not { Action: LocalAction.None, State: InstanceState.Starting or InstanceState.Healthy }
            || runtime is not { Assignment: { } assignment, Current: { IsStarting: false } run }
            || runtime.StopRequested.Contains(run.Run)
            || !IsBehindRoutes(assignment)
        )
        {
            return step;
        }

        var listeners = ListenersOf(runtime);
        var missing = runtime.ExpectedPorts.Except(listeners?.Ports ?? []).ToList();
        var endMs = run.StartedBootMs + ReadinessTimeoutMs;
        if (missing.Count == 0 || _nowMs >= endMs || assignment.Spec.IsProbed || WasHealthy(runtime, run.Run))
        {
            ObservePorts(runtime, listeners, run.StartedBootMs);
            return step;
        }

        ReadSockets(RuntimeOf(runtime.Instance));
        return step.State == InstanceState.Healthy
            ? LocalStep.Status(InstanceState.Starting, $"does not listen on port {missing[0]} yet", endMs)
            : step;
    }

    /// <summary>Neither a restart of the daemon nor the promotion of a stand-in changes the verdict on a running container.</summary>
    private static bool WasHealthy(InstanceRuntime runtime, long run) =>
        runtime.HealthyRun == run
        || runtime.Serves
        || (runtime.AdoptedRun == run && runtime.Recorded is { State: InstanceState.Healthy });

    /// <summary>Reads the sockets at growing intervals, so that a container that never listens costs little.</summary>
    private void ObservePorts(InstanceRuntime runtime, RunListeners? listeners, long startedMs)
    {
        if (listeners is not null)
        {
            var ageMs = listeners.ReadAtMs - startedMs;
            if (ageMs >= ObservePortsMs)
            {
                return;
            }

            var nextMs = listeners.ReadAtMs + Math.Max(SlowReadSocketsIntervalMs, ageMs / 4);
            if (_nowMs < nextMs)
            {
                Wake(nextMs);
                return;
            }
        }

        ReadSockets(RuntimeOf(runtime.Instance));
    }

    /// <summary>An expected port is forgotten only when the wait for it has ended, and never because the container stops.</summary>
    private InstanceRuntime WithObservedPorts(InstanceRuntime runtime, RunListeners listeners)
    {
        var run = runtime.Current!;
        var isStarting = _nowMs < run.StartedBootMs + ReadinessTimeoutMs && runtime.ExpectedPorts.Except(listeners.Ports).Any();
        if (isStarting || run.HasProcessExited || runtime.StopRequested.Contains(run.Run) || !IsBehindRoutes(runtime.Assignment!))
        {
            return runtime;
        }

        List<int> ports = [.. listeners.Ports.Where(port => port < FirstEphemeralPort).Distinct().Order().Take(MaxKnownPorts)];
        return _assignments.RecordsKnownPorts && !ports.SequenceEqual(runtime.ExpectedPorts)
            ? runtime with
            {
                ObservedPorts = ports,
            }
            : runtime;
    }

    /// <summary>Whether a process that has just started gets no requests yet, because another part is still starting.</summary>
    private bool AwaitsOtherParts(InstanceRuntime runtime)
    {
        if (runtime.Serves || !HasRoutes(runtime.Assignment!) || IsRoutedTo(runtime))
        {
            return false;
        }

        var startedMs = runtime.Current!.StartedBootMs;
        var endMs = Parts(runtime)
            .Where(other => other.Status?.State is InstanceState.Pending or InstanceState.Preparing or InstanceState.Starting)
            .Where(other => !IsStep(other) && !HasRoutes(other.Assignment!))
            .Max(other => (long?)Math.Min(startedMs, other.Current?.StartedBootMs ?? startedMs) + ReadinessTimeoutMs);
        if (endMs is null || _nowMs >= endMs)
        {
            return false;
        }

        Wake(endMs.Value);
        return true;
    }

    /// <summary>Whether a stand-in of a routed part would serve while a part that it probably needs is being replaced.</summary>
    private bool LosesServer(InstanceRuntime owner) =>
        HasRoutes(owner.Assignment!)
        && Parts(owner).Any(other => StopsLast(other) && IsOutdated(other) && StandInOf(other) is null);

    /// <summary>
    /// Whether a part stops after all others, because it listens and depends on none, as a database does. No part waits for one
    /// without dependencies, so this order cannot contradict that of the file.
    /// </summary>
    private static bool StopsLast(InstanceRuntime runtime) =>
        runtime is { Assignment: { Spec.After.Count: 0 } assignment }
        && IsBehindRoutes(assignment)
        && (runtime.ExpectedPorts.Count > 0 || ListenersOf(runtime) is { IsReachable: true });
}

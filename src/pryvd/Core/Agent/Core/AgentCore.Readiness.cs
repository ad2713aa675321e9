using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Lets an instance with routes serve only while all of its parts do, even if its file names neither dependencies nor checks. The
/// routes wait for the other parts at a start and while one of them is replaced, and the parts that others may use stop last.
/// </summary>
public sealed partial class AgentCore
{
    /// <summary>After this time from its start, a part that is not ready holds nothing back.</summary>
    private const int ReadinessTimeoutMs = 60_000;

    /// <summary>A server may wait for its clients in turn, so one that does not listen delays their start only for this time from its own.</summary>
    private const int ServerHeadStartMs = 5_000;

    /// <summary>A slow first start may open its port this late. A port that opens later is not needed for a start.</summary>
    private const int ObservePortsMs = 600_000;

    /// <summary>From this number on, the kernel chooses ports at random.</summary>
    private const int FirstEphemeralPort = 32_768;

    private const int MaxKnownPorts = 4;

    private const int MaxKnownPublishedPorts = 16;

    /// <summary>Whether a part has no route, but may serve the parts that have one.</summary>
    private static bool IsBehindRoutes(Assignment assignment) =>
        assignment.Spec.Routes.Count > 0 && IsObservable(assignment) && !HasRoutes(assignment);

    private static bool IsObservable(Assignment assignment) =>
        assignment is { IsAuxiliary: false, IsScheduledPart: false, PartCopy: 1 }
        && PartNetworks.HasOwnAddress(assignment)
        && ContainerSettings.UseNodeKernel(assignment.Spec.Container)
        && !RunOnce.AppliesTo(assignment.Spec);

    /// <summary>
    /// Returns the TCP ports that a container publishes without a route. A container whose network others share has none, because
    /// those may open them only after it is healthy.
    /// </summary>
    private static IEnumerable<int> PublishedPorts(Assignment assignment) =>
        from port in assignment.Spec.Ports
        where port is { Inside: not null, Protocol: not PortProtocol.Udp } and ({ IsPublic: true } or { Fixed: not null })
        where port.Part == assignment.Instance.Part && !IsRouted(assignment, port)
        where IsObservable(assignment) && assignment.Parent!.Spec.Parts.All(other => other.Network != port.Part)
        select port.Inside!.Value;

    private static bool HasKnownPorts(Assignment assignment) => IsBehindRoutes(assignment) || PublishedPorts(assignment).Any();

    /// <summary>Returns a published port on which the previous run listened, and a starting run does not listen. Otherwise null.</summary>
    private int? FindClosedPublishedPort(InstanceRuntime runtime)
    {
        var run = runtime.Current!;
        var isAwaited = _nowMs < run.StartedBootMs + ReadinessTimeoutMs || run.SpecVersion > TrialOf(runtime)?.ProvenVersion;
        var wasHealthy =
            runtime.HealthyRun == run.Run || (runtime.AdoptedRun == run.Run && runtime.Recorded?.State == InstanceState.Healthy);
        return isAwaited && !wasHealthy
            ? PublishedPorts(runtime.Assignment!)
                .Intersect(runtime.ExpectedPorts)
                .Except(ListenersOf(runtime)?.Ports ?? [])
                .Cast<int?>()
                .FirstOrDefault()
            : null;
    }

    /// <summary>Keeps a container without checks from counting as healthy until it accepts clients as it did in its previous run.</summary>
    private LocalStep RequireExpectedPorts(InstanceRuntime runtime, LocalStep step)
    {
        if (
            step is not { Action: LocalAction.None, State: InstanceState.Starting or InstanceState.Healthy }
            || runtime is not { Assignment: { } assignment, Current: { IsStarting: false } run }
            || runtime.StopRequested.Contains(run.Run)
            || !HasKnownPorts(assignment)
        )
        {
            return step;
        }

        var endMs = run.StartedBootMs + ReadinessTimeoutMs;
        if (FindClosedPublishedPort(runtime) is { } closed)
        {
            ReadSockets(RuntimeOf(runtime.Instance));
            var closedStatus =
                _nowMs < endMs
                    ? LocalStep.Status(InstanceState.Starting, $"does not listen on port {closed} yet", endMs)
                    : LocalStep.Status(
                        InstanceState.Unhealthy,
                        $"does not listen on port {closed}, which it publishes and its previous version opened"
                    );
            return step.State == InstanceState.Healthy ? closedStatus : step;
        }

        var listeners = ListenersOf(runtime);
        var missing = runtime.ExpectedPorts.Except(listeners?.Ports ?? []).ToList();
        var isReady = (missing.Count == 0 || !IsBehindRoutes(assignment)) && listeners is not { IsRecovering: true };
        if (isReady || _nowMs >= endMs || assignment.Spec.IsProbed || WasHealthy(runtime, run.Run))
        {
            ObservePorts(runtime, listeners, run.StartedBootMs);
            return step;
        }

        ReadSockets(RuntimeOf(runtime.Instance));
        var detail = missing.Count > 0 ? $"does not listen on port {missing[0]} yet" : "is recovering its data";
        return step.State == InstanceState.Healthy ? LocalStep.Status(InstanceState.Starting, detail, endMs) : step;
    }

    /// <summary>
    /// Delays a start while a database on which it depends is starting. A program that finds its database closed exits or pauses
    /// for seconds, which makes the outage longer than the wait does.
    /// </summary>
    private LocalStep? WaitForServers(InstanceRuntime runtime)
    {
        foreach (var name in runtime.Assignment!.Spec.After.Keys)
        {
            var server = RuntimeOf(runtime.Instance with { Part = name });
            var limitMs = ListenersOf(server) is { IsRecovering: true } ? ReadinessTimeoutMs : ServerHeadStartMs;
            var endMs = server.Current?.StartedBootMs + limitMs;
            if (_nowMs < endMs && IsStarting(server) && StopsLast(server))
            {
                return LocalStep.Status(InstanceState.Starting, $"waits until {name} is ready", endMs.Value);
            }
        }

        return null;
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
        var assignment = runtime.Assignment!;
        if (
            isStarting
            || run.HasProcessExited
            || runtime.StopRequested.Contains(run.Run)
            || !HasKnownPorts(assignment)
            || FindClosedPublishedPort(runtime with { Listeners = listeners }) is not null
        )
        {
            return runtime;
        }

        var open = listeners.Ports.Distinct().Order().ToList();
        var others = open.Where(port => port < FirstEphemeralPort && IsBehindRoutes(assignment)).Take(MaxKnownPorts);
        List<int> ports = [.. open.Intersect(PublishedPorts(assignment)).Take(MaxKnownPublishedPorts).Union(others).Order()];
        return !ports.SequenceEqual(runtime.ExpectedPorts) ? runtime with { ObservedPorts = ports } : runtime;
    }

    /// <summary>Whether a process must not stop yet, because requests may still reach it, directly or through a routed part.</summary>
    private bool AwaitsClients(InstanceRuntime runtime, long run)
    {
        // Both waits must advance in each pass, so that they overlap.
        var awaitsRoutedParts = DrainRoutedParts(runtime, run);
        return IsDraining(RuntimeOf(runtime.Instance), run) || awaitsRoutedParts;
    }

    /// <summary>Holds the routes before a server is replaced alone. Returns whether the routed parts still have requests.</summary>
    private bool DrainRoutedParts(InstanceRuntime server, long run)
    {
        if (!InterruptsService(server, run))
        {
            return false;
        }

        var routed = Parts(server)
            .Where(part => part.Current is { } current && !part.StopRequested.Contains(current.Run))
            .Where(part => HasRoutes(part.Assignment!) && !MustStop(part))
            .ToList();
        if (routed.Count > 0 && server.RouteHold?.Run != run)
        {
            _instances[server.Instance] = server with { RouteHold = (run, _nowMs + ReadinessTimeoutMs) };
        }

        var hasRequests = false;
        foreach (var part in routed.Where(IsHeld))
        {
            var partRun = part.Current!.Run;
            var draining = part.Draining?.Run == partRun ? part : part with { Draining = new Drain(partRun, _nowMs) };
            hasRequests |=
                !HasRoutingSettled(draining, MinDrainMsOf(part.Assignment!))
                || HasOpenRequests(RuntimeOf(part.Instance), partRun);
        }

        return hasRequests;
    }

    /// <summary>Whether a container that has served is stopped on purpose, and no other one takes its connections.</summary>
    private bool InterruptsService(InstanceRuntime runtime, long run) =>
        _stopsAtMs is null
        && runtime is { Assignment.Wanted: true }
        && runtime.HealthyRun == run
        && (IsOutdated(runtime) || IsRestartRequested(runtime))
        && IsServer(runtime)
        && !FinishesRequests(runtime, run)
        && !ServingPeers(runtime).Any();

    /// <summary>Whether a routed process gets no requests, because a part that it probably needs is being replaced.</summary>
    private bool IsHeld(InstanceRuntime runtime)
    {
        if (runtime.Assignment is not { } assignment || !HasRoutes(assignment))
        {
            return false;
        }

        if (Parts(runtime).Any(other => other.RouteHold is not null && IsUnprovenServer(other)))
        {
            return true;
        }

        var endMs = Parts(runtime).Where(IsStarting).Max(other => other.RouteHold?.EndMs);
        if (endMs is null || _nowMs >= endMs)
        {
            return false;
        }

        Wake(endMs.Value);
        return true;
    }

    /// <summary>Whether the routes wait for this part without a time limit, until it is healthy or its update is decided.</summary>
    private bool IsUnprovenServer(InstanceRuntime part) =>
        TrialOf(part) is { HoldsRoutes: true } trial
        && IsServer(part)
        && trial.ServicesAtRisk.Contains(part.Assignment!.Service)
        && part.Status?.State != InstanceState.Healthy
        && !LocalDiff.IsDone(part);

    private static bool IsStarting(InstanceRuntime part) =>
        part.Status?.State is InstanceState.Pending or InstanceState.Preparing or InstanceState.Starting;

    /// <summary>Whether a running process gets no requests, because another part is starting.</summary>
    private bool AwaitsOtherParts(InstanceRuntime runtime)
    {
        if (IsHeld(runtime))
        {
            return true;
        }

        if (runtime.Serves || !HasRoutes(runtime.Assignment!) || IsRoutedTo(runtime))
        {
            return false;
        }

        if (Parts(runtime).Any(IsUnprovenServer))
        {
            return true;
        }

        var startedMs = runtime.Current!.StartedBootMs;
        var endMs = Parts(runtime)
            .Where(IsStarting)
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
    private static bool StopsLast(InstanceRuntime runtime) => runtime is { Assignment.Spec.After.Count: 0 } && IsServer(runtime);

    private static bool IsServer(InstanceRuntime runtime) =>
        runtime.Assignment is { } assignment
        && IsBehindRoutes(assignment)
        && (runtime.ExpectedPorts.Count > 0 || ListenersOf(runtime) is { IsReachable: true });
}

using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>Decides which processes get requests, and lets a process finish its requests before it stops.</summary>
public sealed partial class AgentCore
{
    private const string FinishingRequests = "the previous process stops when its open requests have finished";

    private const int MinReadSocketsIntervalMs = 10;
    private const int ReadSocketsIntervalMs = 200;
    private const int SlowReadSocketsIntervalMs = 1_000;

    /// <summary>How long after its start a process is expected to open its ports at any moment.</summary>
    private const int ListenWatchMs = 60_000;

    /// <summary>
    /// Returns the ports on which a process receives requests from the proxies. Includes the ports that a temporary replacement
    /// process (stand-in) serves during an update.
    /// </summary>
    internal static IEnumerable<PortSpec> ServingPorts(Assignment assignment) =>
        assignment.Spec.Ports.Where(port =>
            port.Part == assignment.Owner.Part
            && (assignment.Spec.StartsFirst || assignment.PartCopy > 1 || IsRouted(assignment, port))
        );

    private static bool IsRouted(Assignment assignment, PortSpec port) =>
        assignment.Spec.Routes.Any(route => route.Port == port.Name);

    private static bool HasRoutes(Assignment assignment) => ServingPorts(assignment).Any(port => IsRouted(assignment, port));

    private void UpdateServing()
    {
        var tracked = _instances.Values.Where(runtime =>
            runtime is { Serves: true } or { Assignment: { Parent: not null } or { Spec.StartsFirst: true } }
        );
        foreach (var runtime in tracked.ToList())
        {
            var serves = runtime.Assignment is { IsStandIn: true } assignment
                ? IsProven(runtime) && CanServe(runtime) && !OwnerServes(RuntimeOf(assignment.Owner))
                : OwnerServes(runtime);
            if (serves != runtime.Serves)
            {
                Change(runtime.Instance, changed => changed with { Serves = serves });
                _reporting = _reporting with { IsUrgent = true };
            }
        }
    }

    /// <summary>
    /// Whether requests go to the regular process instead of its temporary replacement. The regular process must be healthy and
    /// also listening on its ports, because without health checks it counts as healthy before it listens.
    /// </summary>
    private bool OwnerServes(InstanceRuntime owner) =>
        CanServe(owner)
        && (owner.Assignment!.PartCopy == 1 || owner.Serves || IsRoutedTo(owner) || IsListening(owner))
        && !AwaitsOtherParts(owner)
        && (
            StandInOf(owner) is not { } standIn
            || !IsProven(standIn)
            || owner.Current!.Run < standIn.Current!.Run
            || IsListening(owner)
        );

    /// <summary>
    /// Whether a process may receive requests. After a daemon restart, a running process continues to receive requests until its
    /// health checks return a result.
    /// </summary>
    private bool CanServe(InstanceRuntime runtime) =>
        _stopsAtMs is null
        && runtime is { Assignment: { Wanted: true, IsRelease: false, IsOneOff: false }, Current: { } run, Status: { } status }
        && !runtime.StopRequested.Contains(run.Run)
        && (
            status.State == InstanceState.Healthy
            || ServesOtherRoutes(runtime)
            || (
                runtime.AdoptedRun == run.Run
                && runtime.Health?.Run != run.Run
                && status is { State: InstanceState.Starting, Detail: not (LocalDiff.PreviousRunStopping or FinishingRequests) }
                && IsRoutedTo(runtime)
            )
        );

    /// <summary>Whether requests are routed to this process, according to the instance status in the cluster state.</summary>
    private bool IsRoutedTo(InstanceRuntime runtime)
    {
        var assignment = runtime.Assignment!;
        if (RuntimeOf(assignment.Owner) is not { Assignment: { } owner, Recorded: { } recorded })
        {
            return false;
        }

        var status = recorded.Parent ?? recorded;
        return RunPorts.Serving(runtime).Any(port => status.ServedPort(owner.Parent ?? owner, port.Key) == port.Value);
    }

    /// <summary>
    /// Returns whether the process is known to listen on all ports that have routes. If not, requests another check of its
    /// sockets.
    /// </summary>
    private bool IsListening(InstanceRuntime runtime)
    {
        if (HasRoutes(runtime.Assignment!) ? runtime.ListeningRun == runtime.Current!.Run : ListensLikeItsPeers(runtime))
        {
            return true;
        }

        ReadSockets(RuntimeOf(runtime.Instance));
        return false;
    }

    /// <summary>
    /// The ports of a container behind the project's own proxy are unknown. Such a container must listen on some port if the
    /// container that serves for its part does.
    /// </summary>
    private bool ListensLikeItsPeers(InstanceRuntime runtime)
    {
        if (
            runtime.Assignment!.Spec.Routes.Count == 0
            || !PartNetworks.HasOwnAddress(runtime.Assignment)
            || ListenersOf(runtime) is { IsReachable: true }
            || ServingPeers(runtime).FirstOrDefault() is not { } peer
        )
        {
            return true;
        }

        if (ListenersOf(peer) is not { IsReachable: true })
        {
            ReadSockets(peer);
        }

        return ListenersOf(peer) is { IsReachable: false };
    }

    /// <summary>Returns the other processes of the same part that receive requests.</summary>
    private IEnumerable<InstanceRuntime> ServingPeers(InstanceRuntime runtime) =>
        Siblings(runtime)
            .Where(other =>
                other is { Serves: true, Current: not null } && other.Assignment?.Service == runtime.Assignment!.Service
            );

    private static RunListeners? ListenersOf(InstanceRuntime runtime) =>
        runtime.Listeners?.Run == runtime.Current?.Run ? runtime.Listeners : null;

    /// <summary>
    /// Keeps a container from counting as healthy until it has listened on its routed ports. Many containers have no health
    /// check, and a check that runs inside cannot notice that a port is open only on the loopback address.
    /// </summary>
    private LocalStep RequireReachable(InstanceRuntime runtime, LocalStep step)
    {
        step = RequireExpectedPorts(runtime, step);
        if (
            runtime is not { Assignment: { Spec.Image: not null } assignment, Current: { IsStarting: false } run }
            || runtime.ListeningRun == run.Run
            || !HasRoutes(assignment)
            || !runtime.IsUpToDate(run)
        )
        {
            return step;
        }

        if (step.State != InstanceState.Healthy)
        {
            if (step.State == InstanceState.Starting && !assignment.Spec.IsProbed)
            {
                ReadSockets(RuntimeOf(runtime.Instance));
            }

            return step;
        }

        var listeners = ListenersOf(runtime);
        var mustListen = MustListen(runtime);
        var status = listeners?.FindLoopbackStatus(_nowMs);
        if (status is null && mustListen)
        {
            status = listeners?.FindClosedStatus((assignment.Parent ?? assignment).Spec.EffectiveUpdatePolicy, _nowMs);
        }

        if (listeners is null || status is not null || _nowMs < run.StartedBootMs + ListenWatchMs)
        {
            ReadSockets(RuntimeOf(runtime.Instance));
        }

        if (listeners is null && mustListen && !runtime.Serves)
        {
            return runtime.AdoptedRun == run.Run ? LocalStep.Status(InstanceState.Starting, "") : LocalStep.Wait;
        }

        return status ?? step;
    }

    /// <summary>Whether a closed routed port means that the container is not ready.</summary>
    private bool MustListen(InstanceRuntime runtime)
    {
        var (assignment, run) = (runtime.Assignment!, runtime.Current!);

        // A restart or an upgrade of the daemon does not change the verdict on a running container.
        var wasHealthy =
            runtime.AdoptedRun == run.Run
            && runtime.Recorded is { State: InstanceState.Healthy } recorded
            && recorded.SpecVersion == run.SpecVersion;

        // A container that shares this one's network may open the port, and may wait for this one to become healthy.
        var awaitsOtherPart = Parts(runtime)
            .Any(other => OwnerOfNetwork(other)?.Instance == runtime.Instance && other.IsIdle && !LocalDiff.IsDone(other));
        return !wasHealthy
            && !awaitsOtherPart
            && assignment.Role != InstanceRole.Follower
            && assignment.Spec.Cloned is not { IsIsolated: true }
            && ContainerSettings.UseNodeKernel(assignment.Spec.Container);
    }

    /// <summary>A container with a closed routed or published port is not healthy, but its other routes keep working.</summary>
    private bool ServesOtherRoutes(InstanceRuntime runtime) =>
        (runtime.ListeningRun != runtime.Current!.Run || FindClosedPublishedPort(runtime) is not null)
        && ListenersOf(runtime) is { HasOpenRoute: true }
        && LocalDiff.Running(runtime, runtime.Current, _nowMs).State == InstanceState.Healthy;

    /// <summary>
    /// Whether a process must keep running to finish its open requests. The wait starts when new requests are routed elsewhere.
    /// It ends when the proxies have reloaded and the open connections have closed.
    /// </summary>
    private bool IsFinishingRequests(InstanceRuntime runtime, long run)
    {
        if (!FinishesRequests(runtime, run))
        {
            return false;
        }

        if (IsRoutedTo(runtime))
        {
            _instances[runtime.Instance] = runtime with { Draining = null };
            return true;
        }

        if (runtime.Draining?.Run != run)
        {
            _instances[runtime.Instance] = runtime with { Draining = new Drain(run, _nowMs) };
        }

        if (!HasRoutingSettled(RuntimeOf(runtime.Instance), MinFinishMs(runtime)))
        {
            return true;
        }

        runtime = RuntimeOf(runtime.Instance);
        var policy = (runtime.Assignment!.Parent ?? runtime.Assignment).Spec.EffectiveUpdatePolicy;
        var endMs = runtime.Draining!.SettledAtMs(MinFinishMs(runtime))!.Value + policy.DrainMs;
        if (runtime.Draining.OpenConnections is { IsEmpty: true } || _nowMs >= endMs)
        {
            return false;
        }

        ReadSockets(runtime);
        Wake(endMs);
        return true;
    }

    /// <summary>
    /// Whether a process may finish its open requests before it stops. This is allowed only if another process can take the new
    /// requests. That may be the process that replaces it, or another instance.
    /// </summary>
    private bool FinishesRequests(InstanceRuntime runtime, long run)
    {
        if (
            _stopsAtMs is not null
            || runtime is not { Assignment: { Spec.StartsFirst: true } assignment, Alive: [var only] }
            || !runtime.BelongsToAssignment(only)
            || IsUnhealthy(runtime, run)
            || !(ServingPorts(assignment).Any() || PartNetworks.HasOwnAddress(assignment))
        )
        {
            return false;
        }

        if (!assignment.Wanted)
        {
            return !assignment.Spec.KeepsData;
        }

        if (assignment.PartCopy > 1)
        {
            return ServingPeers(runtime).Any();
        }

        return assignment.IsStandIn ? IsProven(runtime) : NeedsStandIn(runtime) && IsReadyToTakeOver(StandInOf(runtime)!);
    }

    /// <summary>The wait is shorter if the clients of a whole instance wait for its start on another node.</summary>
    private static int MinFinishMs(InstanceRuntime runtime) =>
        runtime.Assignment is { Wanted: false, IsLeased: true } ? MinDrainMs : StandIns.ProxyReloadMs;

    private bool IsHandingOver(InstanceRuntime runtime, LocalStep stop) =>
        stop.State == InstanceState.Starting && (FinishesRequests(runtime, stop.Run) || WaitsForHandover(runtime));

    private void ReadSockets(InstanceRuntime runtime)
    {
        if (runtime.ReadSocketsAtMs is not { } atMs)
        {
            return;
        }

        if (_nowMs < atMs)
        {
            Wake(atMs);
            return;
        }

        var assignment = runtime.Assignment!;
        _instances[runtime.Instance] = runtime with { ReadSocketsAtMs = null };
        _effects.Add(
            new AgentEffect.ReadSockets(runtime.Current!, [.. NumbersOf(assignment, ServingPorts(assignment))])
            {
                HasOwnNetwork = PartNetworks.HasOwnAddress(assignment),
            }
        );
    }

    private static IEnumerable<int> NumbersOf(Assignment assignment, IEnumerable<PortSpec> ports) =>
        ports.Select(port => PartNetworks.PortFor(assignment, port.Name, assignment.Ports[port.Name]));

    private void OnSocketsRead(AgentEvent.SocketsRead read)
    {
        if (!_instances.TryGetValue(read.Instance, out var runtime))
        {
            return;
        }

        // A wait for a start or a stop grows by at most a tenth.
        var waitedMs = _nowMs - (runtime.Draining?.SinceMs ?? runtime.Current?.StartedBootMs ?? _nowMs);
        var intervalMs =
            waitedMs < ListenWatchMs
                ? Math.Clamp(waitedMs / 10, MinReadSocketsIntervalMs, ReadSocketsIntervalMs)
                : SlowReadSocketsIntervalMs;
        _instances[read.Instance] = runtime = runtime with { ReadSocketsAtMs = _nowMs + intervalMs };
        if (runtime.Assignment is not { } assignment || runtime.Current?.Run != read.Run)
        {
            return;
        }

        var routed = NumbersOf(assignment, ServingPorts(assignment).Where(port => IsRouted(assignment, port))).ToList();
        var listeners = RunListeners.From(read, routed, ListenersOf(runtime), _nowMs);
        var minDrainMs = FinishesRequests(runtime, read.Run) ? MinFinishMs(runtime) : MinDrainMsOf(assignment);
        _instances[read.Instance] = WithObservedPorts(runtime, listeners) with
        {
            Listeners = listeners,
            ListeningRun = listeners.ClosedPort is null ? read.Run : runtime.ListeningRun,
            Draining = runtime.Draining?.WithConnections(read.Connections, minDrainMs, _nowMs),
        };
    }
}

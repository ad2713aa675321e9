using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Agent.Core;

/// <summary>
/// Delays the stop of a process until no node sends it new requests. Each node reports the log index that its routing (its
/// proxies and its private network) reflects, and the leader returns the lowest such index to a node that is waiting.
/// </summary>
public sealed partial class AgentCore
{
    /// <summary>Minimum duration of a drain. It covers clients that follow the routes through DNS or the API.</summary>
    private const int MinDrainMs = 1_000;

    /// <summary>How long open requests delay a stop while new ones are held. A WebSocket would never end.</summary>
    private const int MaxOpenRequestsMs = 3_000;

    /// <summary>Each node adds this to the time between two reports on routing, which bounds the leader's load.</summary>
    private const int RoutingReportGapPerNodeMs = 2;

    private const int MaxRoutingReportGapMs = 1_000;
    private const int MinRoutingReportGapMs = 20;

    /// <summary>The log index of the cluster state from which the files of instances were last rendered.</summary>
    private LogIndex _renderedIndex;

    /// <summary>The log index that this node's private network reflects, or null if the network is not set up.</summary>
    private LogIndex? _networkIndex;

    /// <summary>The log index that this node's routing reflects, or null if the node has no routing.</summary>
    private LogIndex? _routingIndex;

    /// <summary>Whether a process on this node is waiting for the routing of all nodes.</summary>
    private bool _awaitsRouting;

    /// <summary>The leader's latest answer on the routing of all nodes. Null while no process is waiting.</summary>
    private RoutingLag? _routingLag;

    private bool HasClients(Assignment assignment)
    {
        var isSpread = assignment is { Spec.Nodes: > 1 } or { Parent.Spec.Kind: not MemberKind.Main };
        return assignment.Spec.Routes.Count > 0 || (_self.HasPrivateNetwork && (assignment.Spec.Ports.Count > 0 || isSpread));
    }

    /// <summary>Starts the drain of a container that has lost its assignment because its part's count was lowered.</summary>
    private Drain? DrainOfRemovedCopy(InstanceRuntime runtime) =>
        runtime is { Serves: true, Assignment: { PartCopy: > 1 } assignment, Current: { } run }
        && PartNetworks.HasOwnAddress(assignment)
        && _assignments.Mine.GetValueOrDefault(runtime.Instance with { Part = assignment.Service }) is { } first
            ? new Drain(run.Run, _nowMs) { UnroutedIndex = first.Changed }
            : null;

    /// <summary>Starts the drain of a process whose instance was assigned to another node without being stopped first.</summary>
    private Drain? DrainOfMovedInstance(InstanceRuntime runtime) =>
        runtime is { Assignment: { Wanted: true, Spec.Exclusive: false } assignment, Current: { } run }
        && HasClients(assignment)
        && _assignments.All.Find(runtime.Instance.Parent) is { Spec.Exclusive: false } moved
        && moved.Node != _self.Node
            ? new Drain(run.Run, _nowMs) { UnroutedIndex = moved.Changed }
            : null;

    /// <summary>Whether a process must keep running because clients may still be sent to it.</summary>
    private bool IsDraining(InstanceRuntime runtime, long run)
    {
        if (_stopsAtMs is null && runtime is { Assignment: null, Draining: not null })
        {
            return !HasRoutingSettled(runtime, StandIns.ProxyReloadMs);
        }

        if (
            _stopsAtMs is not null
            || IsUnhealthy(runtime, run)
            || runtime is not { Assignment: not null, Alive.Count: 1 }
            || !HasClients(runtime.Assignment)
            || HasStoppedWrites(runtime.Assignment)
        )
        {
            return false;
        }

        var mayHaveRequests = HasRoutes(runtime.Assignment) && (runtime.Assignment.Wanted || runtime.Draining?.Run == run);
        if (HasSiblingStopped(runtime) && !mayHaveRequests)
        {
            return false;
        }

        if (runtime.Draining?.Run != run)
        {
            if (runtime.Recorded is not { State: InstanceState.Healthy } && !IsRoutedTo(runtime))
            {
                return false;
            }

            _instances[runtime.Instance] = runtime with { Draining = new Drain(run, _nowMs) };
        }

        return !HasRoutingSettled(RuntimeOf(runtime.Instance), MinDrainMsOf(runtime.Assignment))
            || HasOpenRequests(RuntimeOf(runtime.Instance), run);
    }

    /// <summary>Whether a routed container that nothing replaces yet still works on requests from before its drain.</summary>
    private bool HasOpenRequests(InstanceRuntime runtime, long run)
    {
        var (assignment, drain) = (runtime.Assignment!, runtime.Draining!);
        var endMs = drain.SettledAtMs(MinDrainMsOf(assignment))!.Value + MaxOpenRequestsMs;
        if (GrantedLeaseOf(runtime) is { } lease)
        {
            endMs = Math.Min(endMs, lease.EndBootMs - (lease.TtlMs / 2));
        }

        if (
            !HasRoutes(assignment)
            || !PartNetworks.HasOwnAddress(assignment)
            || FinishesRequests(runtime, run)
            || drain.OpenConnections is { IsEmpty: true }
            || _nowMs >= endMs
        )
        {
            return false;
        }

        ReadSockets(runtime);
        Wake(endMs);
        return true;
    }

    /// <summary>
    /// A service without another copy has clients that can only wait. Once the proxies and the private network hold them back, a
    /// longer drain would only lengthen the outage. That requires that the requests which the service still has can be seen.
    /// </summary>
    private static int MinDrainMsOf(Assignment assignment) =>
        assignment.Parent?.Spec is { Kind: MemberKind.Main, Count: 1, IsReplicated: false } spec
        && spec.Parts.All(part => part is { Nodes: <= 1, Count: <= 1 })
        && (!HasRoutes(assignment) || PartNetworks.HasOwnAddress(assignment))
            ? 0
            : MinDrainMs;

    /// <summary>
    /// Whether a job has already stopped the instance's writes with the 'freeze' or 'demote' hook. There is then no need to drain
    /// requests, because clients are already waiting for the instance to come back. A project's database still commits
    /// after its hook, so the requests that the proxies have forwarded can finish.
    /// </summary>
    private bool HasStoppedWrites(Assignment assignment) =>
        !assignment.Wanted
        && !RouteHolds.AppliesTo(assignment.Parent ?? assignment, _assignments.All)
        && (assignment.Parent ?? assignment).Spec.Hooks is var hooks
        && (hooks.ContainsKey(HookNames.Freeze) || hooks.ContainsKey(HookNames.Demote));

    /// <summary>
    /// Whether all nodes have stopped sending new requests to a draining process, and the drain has lasted for the given time.
    /// </summary>
    private bool HasRoutingSettled(InstanceRuntime runtime, int minDurationMs)
    {
        var drain = AdvanceDrain(runtime, runtime.Draining!);
        _instances[runtime.Instance] = runtime with { Draining = drain };
        if (drain.SettledAtMs(minDurationMs) is not { } settledAtMs)
        {
            return false;
        }

        if (_nowMs < settledAtMs)
        {
            Wake(settledAtMs);
            return false;
        }

        return true;
    }

    private Drain AdvanceDrain(InstanceRuntime runtime, Drain drain)
    {
        if (drain.ConfirmedAtMs is not null)
        {
            return drain;
        }

        var unroutedIndex = drain.UnroutedIndex ?? FindUnroutedIndex(runtime);
        var awaitsForwarding = _forwarding.IsPending && runtime.Assignment is { Spec: { StartsFirst: true, Image: not null } };
        if (!awaitsForwarding && unroutedIndex is { } index && _routingLag is { } lag && lag.Index >= index.Value)
        {
            return drain with { ConfirmedAtMs = _nowMs };
        }

        var timeoutAtMs = drain.SinceMs + RouteUpdates.TimeoutMs;
        if (_nowMs >= timeoutAtMs)
        {
            var cause = _routingLag switch
            {
                _ when awaitsForwarding => "this node has not updated the forwarding between its containers",
                { Node.Length: > 0 } when unroutedIndex is not null =>
                    $"node {_routingLag.Node} has not updated its proxies or its private network",
                _ => "the leader has not confirmed that it was removed from the routes",
            };
            Log(
                true,
                $"{runtime.Instance}: stopping although {cause} within {RouteUpdates.TimeoutMs / 1_000} s. Some requests may fail."
            );
            return drain with { ConfirmedAtMs = _nowMs };
        }

        // The guard kills a process whose lease expires. Stop waiting while there is still time for a clean stop.
        if (GrantedLeaseOf(runtime) is { } lease)
        {
            var halfExpiredAtMs = lease.EndBootMs - (lease.TtlMs / 2);
            if (_nowMs >= halfExpiredAtMs)
            {
                Log(true, $"{runtime.Instance}: stopping early because its lease is not being renewed. Some requests may fail.");
                return drain with { ConfirmedAtMs = _nowMs };
            }

            Wake(halfExpiredAtMs);
        }

        _awaitsRouting |= unroutedIndex is not null;
        Wake(timeoutAtMs);
        return drain with { UnroutedIndex = unroutedIndex };
    }

    /// <summary>
    /// Returns a log index from which the cluster state sends no new requests to the process, or null if it still does.
    /// </summary>
    private LogIndex? FindUnroutedIndex(InstanceRuntime runtime)
    {
        var assignment = runtime.Assignment!;
        if (IsRoutedTo(runtime) || (assignment.Wanted && runtime.Recorded is { State: InstanceState.Healthy }))
        {
            return null;
        }

        var statusIndex = RuntimeOf(assignment.Owner).Recorded?.Changed ?? LogIndex.Zero;
        return statusIndex > assignment.Changed ? statusIndex : assignment.Changed;
    }

    /// <summary>Computes the log index that this node's routing reflects, after all due reloads have been started.</summary>
    private void UpdateRoutingIndex()
    {
        var proxies = _instances.Values.Where(runtime =>
            runtime is { Current: not null, LastConfiguration.ListsInstances: true }
        );
        _routingIndex = _networkIndex;
        foreach (var proxy in proxies)
        {
            var loadedIndex = proxy.ReloadingRun is null ? _renderedIndex : proxy.ReloadedIndex;
            if (_routingIndex is null || loadedIndex < _routingIndex)
            {
                _routingIndex = loadedIndex;
            }
        }
    }

    /// <summary>Brings the next report forward if a drain on this node or on another node may be waiting for it.</summary>
    private void ScheduleRoutingReport()
    {
        if (_awaitsRouting || _routingIndex != _reporting.RoutingIndex)
        {
            var gapMs = RoutingReportGapPerNodeMs * _assignments.NodeCount;
            _reporting = _reporting.WithMaxGap(Math.Clamp(gapMs, MinRoutingReportGapMs, MaxRoutingReportGapMs));
        }

        if (!_awaitsRouting)
        {
            _routingLag = null;
        }
    }

    /// <summary>If the reply names no slow node, the routing is as current as the leader's state.</summary>
    private void OnRoutingAnswered(AgentReportReply reply)
    {
        if (_reporting.AwaitsRouting)
        {
            _routingLag = reply.Routing ?? new RoutingLag { Index = reply.Applied };
        }
    }
}

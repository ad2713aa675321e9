using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>The listening sockets of a process, as they were last read. Times are on CLOCK_BOOTTIME.</summary>
internal sealed record RunListeners(long Run)
{
    /// <summary>Some images run a temporary server on the loopback address while they initialize.</summary>
    private const int LoopbackGraceMs = 30_000;

    /// <summary>A process that only retries a connection needs much longer than the idle timeout to use this CPU time.</summary>
    private const int BusyCpuMs = 1_000;

    private const int MinIdleTimeoutMs = 90_000;
    private const double IdleShareOfDeadline = 0.3;

    public long ReadAtMs { get; private init; }

    /// <summary>The ports to which other containers can connect.</summary>
    public IReadOnlyList<int> Ports { get; private init; } = [];

    public bool IsReachable => Ports.Count > 0;

    public bool IsRecovering { get; private init; }

    public bool HasOpenRoute { get; private init; }

    /// <summary>A routed port at which no request can arrive.</summary>
    public int? ClosedPort { get; private init; }

    /// <summary>A routed port on which the container listens only at a loopback address.</summary>
    private int? LoopbackPort { get; init; }

    private long LoopbackSinceMs { get; init; }

    /// <summary>When the process last showed signs of work, and the CPU time that it had used by then.</summary>
    private (long AtMs, long CpuMs) LastBusy { get; init; }

    /// <param name="last">The previous result for the same run, or null.</param>
    public static RunListeners From(AgentEvent.SocketsRead read, IReadOnlyList<int> routed, RunListeners? last, long nowMs)
    {
        var closed = routed.Except(read.Listening).ToList();
        var loopback = closed.Intersect(read.Loopback).Select(port => (int?)port).FirstOrDefault();
        var isIdle = last is not null && !read.IsConnected && Math.Abs(read.CpuMs - last.LastBusy.CpuMs) < BusyCpuMs;
        return new RunListeners(read.Run)
        {
            ReadAtMs = nowMs,
            Ports = read.Listening,
            IsRecovering = read.IsRecovering,
            HasOpenRoute = routed.Any(read.Listening.Contains),
            ClosedPort = closed.Count > 0 ? closed[0] : null,
            LoopbackPort = loopback,
            LoopbackSinceMs = last is not null && last.LoopbackPort == loopback ? last.LoopbackSinceMs : nowMs,
            LastBusy = isIdle ? last!.LastBusy : (nowMs, read.CpuMs),
        };
    }

    /// <summary>Returns the status of a container that listens on a routed port only at its loopback address, or null.</summary>
    public LocalStep? FindLoopbackStatus(long nowMs)
    {
        if (LoopbackPort is not { } port)
        {
            return null;
        }

        return LocalStep.Status(
            nowMs < LoopbackSinceMs + LoopbackGraceMs ? InstanceState.Starting : InstanceState.Unhealthy,
            $"port {port} is open only on the container's loopback address, where no request arrives. Listen on 0.0.0.0"
        );
    }

    /// <summary>
    /// Returns the status of a container that has not opened a routed port, or null. A busy container may be migrating its data,
    /// which a rollback would interrupt, so only the update's deadline limits its start.
    /// </summary>
    public LocalStep? FindClosedStatus(UpdatePolicy policy, long nowMs)
    {
        if (ClosedPort is not { } port)
        {
            return null;
        }

        var timeoutMs = Math.Max(MinIdleTimeoutMs, (int)(policy.DeadlineMs * IdleShareOfDeadline));
        return nowMs < LastBusy.AtMs + timeoutMs
            ? LocalStep.Status(InstanceState.Starting, $"does not listen on port {port} yet")
            : LocalStep.Status(
                InstanceState.Unhealthy,
                $"does not listen on port {port}, to which a route leads, and has been idle for {Quantities.Time(timeoutMs)}"
            );
    }
}

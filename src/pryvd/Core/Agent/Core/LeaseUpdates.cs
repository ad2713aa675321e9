using Pryvd.Agent.Drivers;

namespace Pryvd.Agent.Core;

/// <summary>Passes changes of an instance's lease on to its running processes. Each method returns the instance's next state.</summary>
/// <param name="emit">Receives the calls to the driver.</param>
internal sealed class LeaseUpdates(Action<AgentEffect> emit)
{
    /// <summary>The lease of a follower replica, which can then become primary without a restart.</summary>
    public const long UnlimitedMs = Model.Components.LongLease.UnlimitedMs;

    private const int ShortenRetryMs = 2_000;

    /// <summary>Extends the leases that end before the granted one.</summary>
    public InstanceRuntime Renew(InstanceRuntime runtime, GrantedLease lease)
    {
        foreach (var run in RunsOf(runtime).Where(run => (run.LeaseEndBootMs ?? 0) < lease.EndBootMs))
        {
            runtime = Extend(runtime, run, lease.EndBootMs) with { Leases = runtime.Leases.Requested(lease.EndBootMs) };
        }

        return runtime;
    }

    /// <summary>
    /// Keeps a process running after an update that ends automatic failover, because the leader no longer renews its lease.
    /// The planner stops the instance before it turns failover on again.
    /// </summary>
    public InstanceRuntime Lift(InstanceRuntime runtime, long nowMs)
    {
        // A lease that was granted since the daemon started shows that the assignment is not an outdated one from before it.
        if (runtime is not { Assignment: { Wanted: true, Spec.IsLeased: false }, Leases.Granted: not null })
        {
            return runtime;
        }

        foreach (var run in RunsOf(runtime).Where(run => run.LeaseEndBootMs - nowMs is > 0 and < UnlimitedMs / 2))
        {
            runtime = Extend(runtime, run, nowMs + UnlimitedMs);
        }

        return runtime;
    }

    /// <summary>
    /// Shortens the leases that end after the granted one, as they do after a planned daemon restart or after the failover delay
    /// was lowered. They would delay a failover.
    /// </summary>
    /// <returns>Null if nothing was shortened.</returns>
    public InstanceRuntime? TryShorten(InstanceRuntime runtime, GrantedLease lease, long nowMs)
    {
        var runs = RunsOf(runtime).Where(run => run.LeaseEndBootMs > lease.EndBootMs).ToList();
        if (runs.Count == 0 || !lease.IsFreshFor(lease.Stamp, nowMs) || nowMs < runtime.Leases.ShortenedAtMs + ShortenRetryMs)
        {
            return null;
        }

        var shortened = runtime with { Leases = runtime.Leases.Shortened(runtime.LeasedUntilMs, nowMs) };
        return runs.Aggregate(shortened, (next, run) => Shorten(next, run, lease.EndBootMs));
    }

    /// <summary>
    /// Kills the processes of an instance that another node has taken over. Their lease can still look valid here, because the
    /// clock of a paused virtual machine stands still.
    /// </summary>
    public InstanceRuntime Revoke(InstanceRuntime runtime, long nowMs)
    {
        foreach (var run in runtime.Alive.Where(run => run.LeaseEndBootMs > nowMs))
        {
            var message = $"{runtime.Instance}: killing process #{run.Run}, because another node has taken over the project.";
            emit(new AgentEffect.Log(true, message));
            runtime = Shorten(runtime, run, nowMs);
        }

        return runtime with
        {
            Leases = runtime.Leases.Release(),
        };
    }

    private static IEnumerable<DriverInstance> RunsOf(InstanceRuntime runtime) =>
        runtime.Alive.Where(runtime.BelongsToAssignment);

    private InstanceRuntime Extend(InstanceRuntime runtime, DriverInstance run, long endMs)
    {
        emit(new AgentEffect.SetLease(run.Instance, run.Run, endMs));
        return runtime.WithAlive(run with { LeaseEndBootMs = endMs });
    }

    private InstanceRuntime Shorten(InstanceRuntime runtime, DriverInstance run, long endMs)
    {
        emit(new AgentEffect.ShortenLease(run.Instance, run.Run, endMs));
        return runtime.WithAlive(run with { LeaseEndBootMs = endMs });
    }
}

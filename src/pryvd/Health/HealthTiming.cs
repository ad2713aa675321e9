using Pryvd.Model;

namespace Pryvd.Health;

/// <summary>
/// The timeouts that are derived from the dead timeout (the time without reports after which a node is declared dead). All are
/// measured on monotonic clocks, and each clock may drift by <see cref="Drift"/>.
/// </summary>
public sealed record HealthTiming
{
    /// <summary>Maximum clock drift, as a fraction of the measured time.</summary>
    public const double Drift = 0.1;

    /// <summary>
    /// The maximum time for which a daemon may be stopped on purpose, for example for a restart. After this time, the node's
    /// instances fail over.
    /// </summary>
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(60);

    private HealthTiming(TimeSpan dead, TimeSpan previous) => (Configured, Dead) = (dead, previous > dead ? previous : dead);

    /// <summary>
    /// Time without reports after which a node is declared dead. After the setting is lowered, this may still be the previous,
    /// longer value.
    /// </summary>
    public TimeSpan Dead { get; }

    /// <summary>
    /// The configured time without reports after which a node is declared dead. When the setting is lowered, the report interval
    /// and new leases use the new value immediately.
    /// </summary>
    private TimeSpan Configured { get; }

    /// <summary>
    /// Time without reports after which the leader suspects a node, equal to two report intervals. The suspicion is not
    /// replicated.
    /// </summary>
    public TimeSpan Suspect => 0.4 * Dead;

    /// <summary>Time without reports after which a node gets no new instances.</summary>
    public TimeSpan Unreachable => 0.7 * Dead;

    /// <summary>How often a node reports.</summary>
    public TimeSpan ReportInterval => Configured / 5;

    /// <summary>
    /// The duration of a lease. The node that holds the lease measures it on its own clock, from the moment it sent the report
    /// that requested the lease.
    /// </summary>
    public TimeSpan LeaseTtl => LeaseShareOf(Configured);

    /// <summary>The maximum duration of any lease, including leases granted by previous leaders.</summary>
    public TimeSpan MaxLease => LeaseShareOf(Dead);

    public static HealthTiming From(ClusterState state) =>
        From(
            TimeSpan.FromMilliseconds(state.Settings.DeadTimeoutMs),
            TimeSpan.FromMilliseconds(state.Cluster?.PreviousDeadTimeoutMs ?? 0)
        );

    /// <param name="deadTimeout">The configured time without reports after which a node is declared dead.</param>
    /// <param name="previous">The previous, longer value of the timeout if it may still apply, otherwise zero.</param>
    public static HealthTiming From(TimeSpan deadTimeout, TimeSpan previous = default) => new(deadTimeout, previous);

    private static TimeSpan LeaseShareOf(TimeSpan dead) => 0.8 * dead;

    /// <summary>
    /// Extends a duration by the maximum clock drift, so that the duration has certainly elapsed on a slower clock too. Applied
    /// to the lease duration, this gives the timeout after which a silent node is declared dead. A node's leases have therefore
    /// expired by the time it is declared dead.
    /// </summary>
    public static TimeSpan WaitFor(TimeSpan ttl) => ttl * ((1 + Drift) / (1 - Drift));
}

using Pryvd.Model;

namespace Pryvd.Health;

/// <summary>
/// Timeouts that follow from the time after which a silent node is declared dead. All use monotonic clocks, each of which may
/// drift by <see cref="Drift"/>.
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

    /// <summary>
    /// A longer failover delay does not lengthen the lease, because deleting or restoring the instance waits for it.
    /// </summary>
    private static readonly TimeSpan MaxLeasedDelay = TimeSpan.FromHours(1);

    private HealthTiming(TimeSpan dead, TimeSpan previous) => (Configured, Dead) = (dead, previous > dead ? previous : dead);

    /// <summary>
    /// Time without reports after which a node is declared dead. After the setting is lowered, this may still be the previous,
    /// longer value.
    /// </summary>
    public TimeSpan Dead { get; }

    /// <summary>
    /// The configured time without reports after which a node is declared dead. If it is lowered, new leases and the report
    /// interval use the new value at once.
    /// </summary>
    private TimeSpan Configured { get; }

    /// <summary>
    /// The leader suspects that a node has failed after this long without a report (two report intervals). Only the leader knows
    /// of the suspicion.
    /// </summary>
    public TimeSpan Suspect => 0.4 * Dead;

    /// <summary>Time without reports after which a node gets no new instances.</summary>
    public TimeSpan Unreachable => 0.7 * Dead;

    /// <summary>How often a node reports.</summary>
    public TimeSpan ReportInterval => Configured / 5;

    /// <summary>
    /// The duration of a lease. A node measures it on its own clock, starting when it sent the request for the lease.
    /// </summary>
    public TimeSpan LeaseTtl => LeaseShareOf(Configured);

    /// <summary>The maximum duration of a short lease, including leases granted by previous leaders.</summary>
    public TimeSpan MaxLease => LeaseShareOf(Dead);

    /// <summary>
    /// The duration of a guard's promise. It is shorter than a lease, because the failover from a node whose daemon hangs waits
    /// for it.
    /// </summary>
    public TimeSpan PromiseTtl => 0.4 * Configured;

    public static HealthTiming From(ClusterState state) =>
        From(
            TimeSpan.FromMilliseconds(state.Settings.DeadTimeoutMs),
            TimeSpan.FromMilliseconds(state.Cluster?.PreviousDeadTimeoutMs ?? 0)
        );

    /// <param name="deadTimeout">The configured time without reports after which a node is declared dead.</param>
    /// <param name="previous">The previous, longer value of the timeout if it may still apply, otherwise zero.</param>
    public static HealthTiming From(TimeSpan deadTimeout, TimeSpan previous = default) => new(deadTimeout, previous);

    /// <summary>
    /// Returns the shortest dead timeout whose leases outlast an election. A lease can be a report interval old when the leader
    /// fails, an election takes up to twice its timeout, and the next report follows within another interval.
    /// </summary>
    public static long MinDeadTimeoutMs(long electionMs) => Math.Min(5 * electionMs, SettingRule.DeadTimeoutMs.Maximum);

    /// <summary>
    /// Returns the election timeout for a link with this round trip. A lost packet delays heartbeats by a few round trips, which
    /// must not depose the leader. The result exceeds the setting only as far as leases still outlast an election.
    /// </summary>
    internal static int ElectionMsFor(Settings settings, TimeSpan roundTrip)
    {
        const int stepMs = 100;
        var neededMs = (int)Math.Min(8 * roundTrip.TotalMilliseconds, settings.DeadTimeoutMs / 5.0);
        return Math.Max(settings.ElectionMs, neededMs / stepMs * stepMs);
    }

    /// <summary>Returns the warning for timers with which every loss of the leader ends the leases, or null.</summary>
    public static string? FindConflict(long electionMs, long deadTimeoutMs) =>
        deadTimeoutMs >= MinDeadTimeoutMs(electionMs)
            ? null
            : $"With an election timeout of {electionMs} ms, leases can expire during an election, which stops instances on healthy "
                + $"nodes. 'pryvd var set {SettingRule.DeadTimeoutMs.Key}={MinDeadTimeoutMs(electionMs)}' prevents that, and delays failovers.";

    /// <summary>Returns the longest lease that has expired on every clock when a failover delay has passed.</summary>
    public static TimeSpan LeaseWithin(TimeSpan delay) => LeaseShareOf(delay < MaxLeasedDelay ? delay : MaxLeasedDelay);

    private static TimeSpan LeaseShareOf(TimeSpan dead) => 0.8 * dead;

    /// <summary>
    /// Adds the maximum clock drift to a duration, so that it has elapsed on a slower clock too. A silent node is declared dead
    /// only after the lease duration plus this drift, so its leases have expired by then.
    /// </summary>
    public static TimeSpan WaitFor(TimeSpan ttl) => ttl * ((1 + Drift) / (1 - Drift));
}

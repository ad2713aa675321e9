namespace Pryvd.Model.Components;

/// <summary>
/// Decides which instances have a standby: a complete point-in-time copy of the instance's data on another node.
/// </summary>
public static class Standbys
{
    public const int MinIntervalMs = 1_000;
    public const int MaxIntervalMs = SpecLimits.DayMs;

    /// <summary>The value of <see cref="ComponentSpec.StandbyMs"/> for a standby that is synced whenever the data has changed.</summary>
    public const int Continuous = -1;

    public const string ContinuousWord = "continuous";

    /// <summary>A continuous standby that is older than this lags.</summary>
    public const int MaxContinuousLagMs = 10_000;

    /// <summary>The TCP port on which a node receives mirrored writes, unless it is in use.</summary>
    public const int MirrorPort = 7414;

    /// <summary>A mirror protects nothing while its standby is dead, so it soon gets another one.</summary>
    private static readonly TimeSpan MirrorReplacementDelay = TimeSpan.FromSeconds(15);

    /// <summary>The shortest time between the starts of two syncs of a continuous standby.</summary>
    private const int ContinuousIntervalMs = 500;

    /// <summary>
    /// The default interval for syncing the standby copy. It applies if a component needs a standby but no interval is
    /// configured.
    /// </summary>
    private const int DefaultIntervalMs = 60_000;

    /// <summary>
    /// Returns true if the component can have standbys: it stores data, is not replicated, and does not run on every node.
    /// </summary>
    public static bool AreSupported(ComponentSpec spec) => spec is { KeepsData: true, IsReplicated: false, OnEachNode: false };

    public static bool IsContinuous(ComponentSpec spec) => spec.StandbyMs == Continuous;

    internal static StandbyKind KindOf(ComponentSpec spec) =>
        spec switch
        {
            { StandbyMs: not Continuous } => StandbyKind.None,
            { Home: HomePolicy.Move } => StandbyKind.Copy,
            _ => StandbyKind.Failover,
        };

    /// <inheritdoc cref="StandbyKind.Copy"/>
    internal static bool IsCopy(ComponentSpec spec) => KindOf(spec) == StandbyKind.Copy;

    /// <summary>Whether the instance's mirror is meant to be in sync, and is not.</summary>
    internal static bool IsBehind(Assignment assignment) =>
        assignment.History.Sync is { IsMirrored: true, InSync: false } && !IsCopy(assignment.Spec);

    /// <summary>Whether flushes need not wait for the mirror, because it is a copy, or is distant and the file accepts a loss.</summary>
    public static bool MayRunAhead(ComponentSpec spec) => spec.StandbyMaxLossMs > 0 || IsCopy(spec);

    public static bool WantsMirror(ComponentSpec spec) => IsContinuous(spec) && AreSupported(spec);

    /// <summary>Whether the file asks for automatic failovers, and the standby's node has what the instance needs.</summary>
    internal static bool TakesOver(ClusterState state, Assignment assignment) =>
        assignment.Spec.Home == HomePolicy.Standby && MachineNeeds.FindUnmetOnStandby(state, assignment) is null;

    /// <summary>The node of the next standby fills it like any new standby, so it sees itself as the standby already.</summary>
    internal static Assignment SeenBy(Assignment assignment, NodeId node) =>
        assignment.History.Sync.Next == node
            ? assignment with
            {
                Standby = node,
                History = assignment.History.OutOfSync() with
                {
                    StandbyTerm = assignment.History.Spread.Term,
                    PreviousStandby = assignment.Standby,
                },
            }
            : assignment;

    /// <summary>Returns how long a standby's node may be dead before the standby moves to another node.</summary>
    public static TimeSpan ReplacementDelay(ClusterState state, Assignment assignment) =>
        assignment.History.Sync.IsMirrored ? MirrorReplacementDelay : FailoverDelay(state, assignment);

    /// <summary>
    /// Whether the node is drained or in maintenance, and may have the instance's standby nevertheless. Most drains end after a
    /// reboot, so moving a mirror's data would leave it unprotected for longer. A cordon asks for that move.
    /// </summary>
    internal static bool StaysWhileDrained(Assignment assignment, Node node) =>
        assignment.History.Sync.IsMirrored
        && !node.Cordoned
        && (node.IsUnresponsive ? node.StateOnReturn : node.State) is NodeState.Draining or NodeState.Maintenance;

    /// <summary>Whether the latest spec of the component asks for a continuous standby.</summary>
    public static bool IsContinuous(ClusterState state, string component) =>
        state.Running.Components.GetValueOrDefault(component) is { Deleting: false } found && IsContinuous(found.Spec);

    /// <summary>
    /// Returns the interval at which the standby copies of a component's data are updated, or 0 if the component has none.
    /// </summary>
    public static int IntervalMs(Settings settings, ComponentSpec spec)
    {
        if (!AreSupported(spec))
        {
            return 0;
        }

        if (spec.StandbyMs is { } configured)
        {
            return configured == Continuous ? ContinuousIntervalMs : configured;
        }

        if (settings.StandbyMs > 0)
        {
            return settings.StandbyMs;
        }

        return spec.Home == HomePolicy.Standby || spec.EffectiveUpdatePolicy.RollsBackData ? DefaultIntervalMs : 0;
    }

    /// <summary>
    /// Returns how long the instance's node must be unresponsive before a failover. The component's latest spec counts, because
    /// an instance on a dead node receives no update.
    /// </summary>
    public static TimeSpan FailoverDelay(ClusterState state, Assignment assignment) =>
        TimeSpan.FromMilliseconds(
            state.Running.Components.GetValueOrDefault(assignment.Instance.Component)?.Spec.StandbyAfterMs
                ?? state.Settings.StandbyAfterMs
        );

    /// <summary>
    /// Returns the delay of a failover to a standby that was current when the instance's node was last heard from. Waiting for
    /// the node would save no writes, so a continuous standby has no delay unless its file sets one.
    /// </summary>
    public static TimeSpan ShortestFailoverDelay(ClusterState state, Assignment assignment) =>
        state.Running.Components.GetValueOrDefault(assignment.Instance.Component)?.Spec
            is { StandbyMs: Continuous, StandbyAfterMs: null }
            ? TimeSpan.Zero
            : FailoverDelay(state, assignment);
}

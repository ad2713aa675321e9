using System.Text;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Schedules this node's status reports to the leader. Only one report is in flight at a time. Changes that occur in the meantime
/// are sent as soon as the leader has replied.
/// </summary>
/// <param name="Sequence">The sequence number of the last report that was sent to the leader.</param>
/// <param name="SentAtMs">When the last report was sent, on CLOCK_BOOTTIME. Leases are counted from this time.</param>
/// <param name="NextAtMs">When the next report is due.</param>
/// <param name="IntervalMs">The interval that the leader last specified.</param>
public sealed record ReportSchedule(
    long Sequence,
    bool IsInFlight,
    long SentAtMs,
    long NextAtMs,
    int IntervalMs,
    bool IsUrgent,
    bool IsStopping,
    bool IsMachineShuttingDown = false
)
{
    public static readonly ReportSchedule New = new(0, false, 0, 0, 1_000, true, false);

    /// <summary>Maximum number of statuses per report. The rest go into the next report.</summary>
    public const int MaxStatuses = 500;

    private const int MinIntervalMs = 50;
    private const int MaxIntervalMs = 60_000;

    /// <summary>Minimum time between reports, even urgent ones.</summary>
    private const int MinGapMs = 20;

    private const int MinTimeoutMs = 500;
    private const int MaxTimeoutMs = 3_000;

    /// <summary>A hash of the data folders that the leader believes this node has, from the leader's last reply.</summary>
    private long LeaderHomesHash { get; init; }

    /// <summary>The log index that this node's routing reflected at the last report, or null if it had no routing.</summary>
    public LogIndex? RoutingIndex { get; init; }

    /// <summary>Whether the last report asked how far the routing of all nodes has been updated.</summary>
    public bool AwaitsRouting { get; init; }

    /// <summary>
    /// Timeout for one report to the leader. A lease period starts when the report is sent, so a late reply would grant an almost
    /// expired lease. Sending a new report is better than waiting longer.
    /// </summary>
    public int TimeoutMs => Math.Clamp(2 * IntervalMs, MinTimeoutMs, MaxTimeoutMs);

    public long DueAtMs
    {
        get
        {
            if (IsInFlight)
            {
                return long.MaxValue;
            }

            return IsUrgent ? Math.Min(NextAtMs, SentAtMs + MinGapMs) : NextAtMs;
        }
    }

    public ReportSchedule Sent(long nowMs) =>
        this with
        {
            Sequence = Sequence + 1,
            IsInFlight = true,
            SentAtMs = nowMs,
            NextAtMs = nowMs + IntervalMs,
            IsUrgent = false,
        };

    /// <summary>Makes the next report due no later than the given time after the last one.</summary>
    public ReportSchedule WithMaxGap(int gapMs) => this with { NextAtMs = Math.Min(NextAtMs, SentAtMs + gapMs) };

    /// <summary>Applies the leader's reply.</summary>
    /// <param name="intervalMs">Time until the next report, as specified by the leader.</param>
    /// <param name="leaderHomesHash">
    /// Hash of this node's data folder list as the leader knows it, or 0 if the leader has no list. A new leader needs the list
    /// for planning, so the next report is then sent immediately.
    /// </param>
    public ReportSchedule Answered(int intervalMs, long leaderHomesHash) =>
        this with
        {
            IsInFlight = false,
            IsUrgent = IsUrgent || (LeaderHomesHash != 0 && leaderHomesHash == 0),
            LeaderHomesHash = leaderHomesHash,
            IntervalMs = intervalMs <= 0 ? IntervalMs : Math.Clamp(intervalMs, MinIntervalMs, MaxIntervalMs),
            NextAtMs = SentAtMs + (intervalMs <= 0 ? IntervalMs : Math.Clamp(intervalMs, MinIntervalMs, MaxIntervalMs)),
        };

    /// <param name="nowMs">The current time in milliseconds, from CLOCK_BOOTTIME.</param>
    public ReportSchedule Failed(long nowMs) =>
        this with
        {
            IsInFlight = false,
            NextAtMs = nowMs + Math.Min(IntervalMs, MinTimeoutMs),
        };

    /// <summary>Builds this node's status report for the leader.</summary>
    /// <param name="isListed">
    /// Whether the driver's process list has been read. Lease expiries can be reported only after that.
    /// </param>
    public AgentReport Message(
        AgentSelf self,
        NodeMeasure measure,
        NodeAssignments orders,
        bool isListed,
        IEnumerable<InstanceRuntime> all
    )
    {
        var report = new AgentReport
        {
            NodeId = self.Node.Value,
            RunId = self.RunId,
            Sequence = Sequence,
            Capacity = new Capacity
            {
                CpuMillis = measure.CpuMillis,
                MemoryMb = measure.MemoryMb,
                DiskFreeMb = measure.DiskFreeMb,
            },
            Score = measure.Score,
            Applied = orders.Applied.Value,
            Stopping = IsStopping,
            MachineEnds = IsMachineShuttingDown,
            AwaitsRouting = AwaitsRouting,
        };
        if (RoutingIndex is { } routingIndex)
        {
            report.RoutingIndex = routingIndex.Value;
        }

        report.Tags.Add(measure.Tags.ToDictionary());
        report.HomesMark = measure.Homes.Hash;
        report.Homes.Add(
            measure
                .Homes.Instances.Where(_ => report.HomesMark != LeaderHomesHash)
                .Select(home => new HomeRecord { Component = home.Component, Ordinal = home.Number })
        );
        report.Positions.Add(all.Where(f => f is { Assignment: not null, Position: not null }).Select(Position));
        var ours = all.Where(f => f.Assignment is not null).ToList();
        report.Statuses.Add(ours.Where(DiffersFromRecord).Take(MaxStatuses).Select(Record));
        report.Claims.Add(ours.Where(runtime => IsClaimed(runtime, isListed)).Select(runtime => Claim(runtime, isListed)));
        return report;
    }

    /// <summary>
    /// Lists the instances whose status says nothing about their processes on this node: those that have left it, and those that may
    /// run twice and are therefore moved without waiting for their stop.
    /// </summary>
    /// <param name="programs">All programs on the node, also those without an assignment.</param>
    internal static IEnumerable<HomeRecord> NonExclusive(IEnumerable<InstanceRuntime> programs) =>
        programs
            .Where(runtime => runtime is { IsIdle: false, Assignment: null or { Spec.Exclusive: false } })
            .Select(runtime => runtime.Instance.Parent)
            .Distinct()
            .Select(instance => new HomeRecord { Component = instance.Component, Ordinal = instance.Number });

    /// <summary>
    /// Whether this node asks the leader for a lease for the instance. It does so until the instance has exited, so that the
    /// leader does not reassign the instance during a slow stop. It also does so for an instance that should start, unless the
    /// machine is shutting down.
    /// </summary>
    private bool IsClaimed(InstanceRuntime runtime, bool isListed) =>
        runtime.Assignment is { IsLeased: true } assignment
        && (
            (assignment.Wanted && !(IsMachineShuttingDown && isListed))
            || !runtime.IsIdle
            || runtime.Leases.Inherited?.EndBootMs > SentAtMs
        );

    /// <summary>
    /// Whether the instance's local status differs from the one that the cluster has recorded. No record means pending and not
    /// running, which is wrong while an old process of the instance is still alive.
    /// </summary>
    private static bool DiffersFromRecord(InstanceRuntime runtime) =>
        runtime.Status is { } status
        && (
            runtime.Recorded is { } recorded
                ? status.State != recorded.State
                    || status.Detail != recorded.Detail
                    || status.Served != recorded.Served
                    || status.FailedParts != recorded.FailedParts
                    || status.DoneTasks != runtime.Assignment!.DoneTasks
                    || !runtime.EndedRuns.IsEmpty
                    || runtime.UnrecordedPorts != KnownPorts.None
                    || runtime.UnrecordedPoint is not null
                    || status.SpecVersion != recorded.SpecVersion
                    || status.ReasonCode != recorded.ReportedNote
                    || status.Restart != recorded.Restart
                    || (status.HomeMade && !runtime.Assignment!.HomeMade)
                : status.State != InstanceState.Pending || !runtime.IsIdle || (status.HomeMade && !runtime.Assignment!.HomeMade)
        );

    private static StatusRecord Record(InstanceRuntime runtime) =>
        new()
        {
            Component = runtime.Instance.Component,
            Ordinal = runtime.Instance.Number,
            Generation = runtime.Status!.Generation,
            SpecVersion = runtime.Status.SpecVersion,
            Restart = runtime.Status.Restart,
            State = ToSnakeCase(runtime.Status.State),
            Detail = runtime.Status.Detail,
            Note = runtime.Status.ReasonCode.WordOrEmpty(),
            HomeMade = runtime.Status.HomeMade,
            Served = runtime.Status.Served.Text,
            FailedParts = runtime.Status.FailedParts,
            DoneTasks = runtime.Status.DoneTasks,
            EndedRuns = { runtime.EndedRuns },
            KnownPorts = runtime.UnrecordedPorts.Text,
            RestorePoint = runtime.UnrecordedPoint is { } point
                ? new RestorePointRecord
                {
                    Version = point.Version,
                    NodeId = point.Node.Value,
                    TimeMs = point.TimeMs,
                }
                : null,
        };

    private static PositionReport Position(InstanceRuntime runtime)
    {
        var (generation, applied, value) = runtime.Position!;
        var report = new PositionReport
        {
            Component = runtime.Instance.Component,
            Ordinal = runtime.Instance.Number,
            Generation = generation,
            Applied = applied,
        };
        if (value is { } position)
        {
            report.Position = position;
        }

        return report;
    }

    private LeaseClaim Claim(InstanceRuntime runtime, bool isListed)
    {
        var claim = new LeaseClaim
        {
            Component = runtime.Instance.Component,
            Ordinal = runtime.Instance.Number,
            Generation = runtime.Assignment!.Generation,
        };
        if (isListed)
        {
            claim.HeldMs = Math.Max(0, runtime.LeasedUntilMs - SentAtMs);
        }

        return claim;
    }

    /// <summary>Formats a state as it appears in records, for example crash_loop.</summary>
    private static string ToSnakeCase(InstanceState state)
    {
        var text = new StringBuilder();
        foreach (var letter in state.ToString())
        {
            text.Append(char.IsUpper(letter) && text.Length > 0 ? "_" : "").Append(char.ToLowerInvariant(letter));
        }

        return text.ToString();
    }
}

using System.Text;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Schedules the reports to the leader. Only one is in flight at a time; changes in the meantime are sent right after its reply.
/// </summary>
/// <param name="Sequence">Number of the last report sent.</param>
/// <param name="SentAtMs">When the last report was sent, on CLOCK_BOOTTIME. Leases are counted from this time.</param>
/// <param name="NextAtMs">When the next report is due.</param>
/// <param name="IntervalMs">The interval that the leader last specified.</param>
public sealed record Reporting(long Sequence, bool IsUnderWay, long SentAtMs, long NextAtMs, int IntervalMs, bool IsUrgent, bool IsStopping, bool IsMachineEnding = false)
{
    public static readonly Reporting New = new(0, false, 0, 0, 1_000, true, false);

    /// <summary>Maximum number of statuses per report. The rest go into the next report.</summary>
    public const int MostStatuses = 500;

    private const int LeastIntervalMs = 50;
    private const int MostIntervalMs = 60_000;

    /// <summary>Minimum time between reports, even urgent ones.</summary>
    private const int LeastGapMs = 20;

    private const int LeastPatienceMs = 500;
    private const int MostPatienceMs = 3_000;

    /// <summary>Hash of the list of homes that the leader has, according to its last reply.</summary>
    private long HomesTold { get; init; }

    /// <summary>
    /// A report that no leader accepts within this time is abandoned, so that the next report's leases are counted from a later
    /// time.
    /// </summary>
    public int PatienceMs => Math.Clamp(2 * IntervalMs, LeastPatienceMs, MostPatienceMs);

    public long DueAtMs
    {
        get
        {
            if (IsUnderWay)
            {
                return long.MaxValue;
            }

            return IsUrgent ? Math.Min(NextAtMs, SentAtMs + LeastGapMs) : NextAtMs;
        }
    }

    public Reporting Sent(long nowMs) => this with
    {
        Sequence = Sequence + 1, IsUnderWay = true, SentAtMs = nowMs, NextAtMs = nowMs + IntervalMs, IsUrgent = false,
    };

    /// <summary>Applies the leader's reply.</summary>
    /// <param name="intervalMs">Time until the next report, as specified by the leader.</param>
    /// <param name="homesTold">Hash of the leader's list of this node's homes. A new leader has none and cannot plan without it,
    /// so the next report is sent immediately.</param>
    public Reporting Answered(int intervalMs, long homesTold) => this with
    {
        IsUnderWay = false,
        IsUrgent = IsUrgent || (HomesTold != 0 && homesTold == 0),
        HomesTold = homesTold,
        IntervalMs = intervalMs <= 0 ? IntervalMs : Math.Clamp(intervalMs, LeastIntervalMs, MostIntervalMs),
        NextAtMs = SentAtMs + (intervalMs <= 0 ? IntervalMs : Math.Clamp(intervalMs, LeastIntervalMs, MostIntervalMs)),
    };

    /// <param name="nowMs">CLOCK_BOOTTIME.</param>
    public Reporting Failed(long nowMs) => this with { IsUnderWay = false, NextAtMs = nowMs + Math.Min(IntervalMs, LeastPatienceMs) };

    /// <summary>Builds the report from the current state.</summary>
    /// <param name="applied">Log index of the accepted assignments.</param>
    /// <param name="isListed">Whether the runs have been listed, so that lease expiries can be reported.</param>
    public AgentReport Message(AgentSelf self, NodeMeasure measure, Orders orders, bool isListed, IEnumerable<InstanceFacts> all)
    {
        var report = new AgentReport
        {
            NodeId = self.Node.Value,
            RunId = self.RunId,
            Sequence = Sequence,
            Capacity = new Capacity { CpuMillis = measure.CpuMillis, MemoryMb = measure.MemoryMb, DiskFreeMb = measure.DiskFreeMb },
            Score = measure.Score,
            Applied = orders.Applied.Value,
            Stopping = IsStopping,
            MachineEnds = IsMachineEnding,
        };
        report.Tags.Add(measure.Tags.ToDictionary());
        report.HomesMark = measure.Homes.Mark;
        report.Homes.Add(measure.Homes.Instances.Where(_ => report.HomesMark != HomesTold).Select(home => new HomeRecord { Component = home.Component, Ordinal = home.Number }));
        report.Positions.Add(all.Where(f => f is { Order: not null, Position: not null }).Select(Position));
        var ours = all.Where(f => f.Order is not null).ToList();
        report.Statuses.Add(ours.Select(facts => orders.RecordsNotes ? facts : WithLegacyStatus(facts)).Where(IsNews).Take(MostStatuses).Select(Record));
        report.Claims.Add(ours.Where(facts => IsClaimed(facts, isListed)).Select(facts => Claim(facts, isListed)));
        return report;
    }

    /// <summary>
    /// A running instance keeps its lease until it has exited, so that it is not reassigned during a slow stop. A wanted instance
    /// also claims its lease, because it may start at any time, unless the machine is shutting down.
    /// </summary>
    private bool IsClaimed(InstanceFacts facts, bool isListed) => facts.Order is { IsLeased: true } order
        && ((order.Wanted && !(IsMachineEnding && isListed)) || !facts.IsIdle || facts.Former?.EndBootMs > SentAtMs);

    /// <summary>
    /// Without a record, the cluster assumes that the instance is pending and not running. A run of a previous assignment may
    /// contradict that.
    /// </summary>
    private static bool IsNews(InstanceFacts facts) => facts.Status is { } status && (facts.Recorded is { } recorded
        ? status.State != recorded.State || status.Detail != recorded.Detail || status.SpecVersion != recorded.SpecVersion
            || status.Note != recorded.ReportedNote || status.Restart != recorded.Restart || (status.HomeMade && !facts.Order!.HomeMade)
        : status.State != InstanceState.Pending || !facts.IsIdle || (status.HomeMade && !facts.Order!.HomeMade));

    private static StatusRecord Record(InstanceFacts facts) => new()
    {
        Component = facts.Instance.Component,
        Ordinal = facts.Instance.Number,
        Generation = facts.Status!.Generation,
        SpecVersion = facts.Status.SpecVersion,
        Restart = facts.Status.Restart,
        State = Words(facts.Status.State),
        Detail = facts.Status.Detail,
        Note = facts.Status.Note.WordOrEmpty(),
        HomeMade = facts.Status.HomeMade,
    };

    /// <summary>Until 0.6: a cluster that may have nodes of 0.4 gets the note as the phrase that those nodes search for.</summary>
    private static InstanceFacts WithLegacyStatus(InstanceFacts facts)
    {
        if (facts.Status is not { Note: not StatusNote.None } status)
        {
            return facts;
        }

        var detail = Model.Clip.To(LegacyStatusText.Encode(status.Detail), LocalStatus.MaxDetail);
        return facts with { Status = status with { Detail = detail, Note = StatusNote.None } };
    }

    private static PositionReport Position(InstanceFacts facts)
    {
        var (generation, applied, value) = facts.Position!;
        var report = new PositionReport { Component = facts.Instance.Component, Ordinal = facts.Instance.Number, Generation = generation, Applied = applied };
        if (value is { } position)
        {
            report.Position = position;
        }

        return report;
    }

    private LeaseClaim Claim(InstanceFacts facts, bool isListed)
    {
        var claim = new LeaseClaim { Component = facts.Instance.Component, Ordinal = facts.Instance.Number, Generation = facts.Order!.Generation };
        if (isListed)
        {
            claim.HeldMs = Math.Max(0, facts.HeldUntilMs - SentAtMs);
        }

        return claim;
    }

    /// <summary>Formats a state as it appears in records, for example crash_loop.</summary>
    private static string Words(InstanceState state)
    {
        var text = new StringBuilder();
        foreach (var letter in state.ToString())
        {
            text.Append(char.IsUpper(letter) && text.Length > 0 ? "_" : "").Append(char.ToLowerInvariant(letter));
        }

        return text.ToString();
    }
}

using System.Text;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>When to report, and which report is under way. One at a time: what turns meanwhile goes with the next, right after its answer.</summary>
/// <param name="Sequence">Of the last one that was sent.</param>
/// <param name="SentAtMs">When it was sent, on CLOCK_BOOTTIME: leases count from there.</param>
/// <param name="NextAtMs">When the next one is due.</param>
/// <param name="IntervalMs">What the leader said last.</param>
public sealed record Reporting(long Sequence, bool IsUnderWay, long SentAtMs, long NextAtMs, int IntervalMs, bool IsUrgent, bool IsStopping, bool IsMachineEnding = false)
{
    public static readonly Reporting New = new(0, false, 0, 0, 1_000, true, false);

    /// <summary>Most statuses in one report; the others go with the next.</summary>
    public const int MostStatuses = 500;

    private const int LeastIntervalMs = 50;
    private const int MostIntervalMs = 60_000;

    /// <summary>Reports are this far apart, however much turns.</summary>
    private const int LeastGapMs = 20;

    private const int LeastPatienceMs = 500;
    private const int MostPatienceMs = 3_000;

    /// <summary>Of the list of homes that the leader has, as it said last.</summary>
    private long HomesTold { get; init; }

    /// <summary>A report that no leader takes for so long is given up; the next one counts its leases from a later moment.</summary>
    public int PatienceMs => Math.Clamp(2 * IntervalMs, LeastPatienceMs, MostPatienceMs);

    public long DueAtMs => IsUnderWay ? long.MaxValue : IsUrgent ? Math.Min(NextAtMs, SentAtMs + LeastGapMs) : NextAtMs;

    public Reporting Sent(long nowMs) => this with
    {
        Sequence = Sequence + 1, IsUnderWay = true, SentAtMs = nowMs, NextAtMs = nowMs + IntervalMs, IsUrgent = false,
    };

    /// <param name="intervalMs">Until the next report, as the leader says.</param>
    /// <param name="homesTold">The mark of the list of homes that it has. A new leader has none and waits for it before it plans: it is told at once.</param>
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

    /// <summary>The report as of now.</summary>
    /// <param name="self">Whose it is.</param>
    /// <param name="measure">Of the machine.</param>
    /// <param name="applied">Index of the orders that are obeyed.</param>
    /// <param name="isListed">What runs is known, so that the ends of leases can be told.</param>
    /// <param name="all">All instances.</param>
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
    /// What still runs is held until it has ended: it may take its time to stop, and is not given away meanwhile. What is to run may start at
    /// any time, but on a machine that goes down.
    /// </summary>
    private bool IsClaimed(InstanceFacts facts, bool isListed) => facts.Order is { IsLeased: true } order
        && ((order.Wanted && !(IsMachineEnding && isListed)) || !facts.IsIdle || facts.Former?.EndBootMs > SentAtMs);

    /// <summary>Where nothing is recorded, everybody takes for granted that it is pending, and that nothing of it runs. A run of a former order may.</summary>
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

    /// <summary>The state as records write it: crash_loop.</summary>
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

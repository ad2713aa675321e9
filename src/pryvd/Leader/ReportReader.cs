using System.Collections.Immutable;
using Pryv.Internal.V1;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Leader;

/// <summary>Converts reports from their wire format, limiting sizes and clamping values to their valid ranges.</summary>
internal static class ReportReader
{
    /// <summary>Maximum length of each list in a report. A node sends the rest with its next report.</summary>
    public const int MostItems = 10_000;

    /// <summary>Maximum number of statuses that a node sends in one report. A report with this many may be incomplete.</summary>
    private const int FullStatuses = 500;

    /// <summary>Equals the maximum number of concurrent jobs.</summary>
    private const int MostWork = 100;

    private const int LongestText = 500;

    /// <summary>
    /// No lease is longer than this. Larger reported values are clamped, so that they cannot make the leader wait indefinitely.
    /// </summary>
    private const long MostHeldMs = 3_600_000;

    /// <summary>Returns an error message, or null if the report is valid.</summary>
    public static string? Problem(AgentReport report)
    {
        if (report.Statuses.Count > MostItems || report.Claims.Count > MostItems || report.Homes.Count > MostItems || report.Tags.Count > TagSet.MaxTags || report.RunId.Length > Names.MaxName)
        {
            return $"a report has at most {MostItems} statuses, claims and homes and {TagSet.MaxTags} tags; this one has {report.Statuses.Count}, {report.Claims.Count}, {report.Homes.Count} and {report.Tags.Count}";
        }

        return TagSet.From(report.Tags).Problem();
    }

    public static NodeReport Read(AgentReport report) => new()
    {
        Node = new NodeId(report.NodeId),
        Run = report.RunId,
        Sequence = report.Sequence,
        Capacity = new NodeCapacity(Math.Max(0, report.Capacity?.CpuMillis ?? 0), Math.Max(0, report.Capacity?.MemoryMb ?? 0)),
        Score = Math.Clamp(report.Score, 0, 100),
        Tags = TagSet.From(report.Tags),
        Differing = [.. report.Statuses.Select(status => InstanceId.Of(status.Component, status.Ordinal))],
        IsPartial = report.Statuses.Count >= FullStatuses,
        Claims = [.. report.Claims.Select(claim => new Claim(InstanceId.Of(claim.Component, claim.Ordinal), claim.Generation, claim.HasHeldMs ? TimeSpan.FromMilliseconds(Math.Clamp(claim.HeldMs, 0, MostHeldMs)) : null))],
        Homes = new HomeList(report.HomesMark, [.. report.Homes.Select(home => InstanceId.Of(home.Component, home.Ordinal))]),
        Applied = report.Applied,
        Stopping = report.Stopping,
        MachineEnds = report.MachineEnds,
        Positions = report.Positions.Take(MostItems).DistinctBy(told => (told.Component, told.Ordinal))
            .ToImmutableDictionary(told => InstanceId.Of(told.Component, told.Ordinal), told => new Position(told.Generation, told.Applied, told.HasPosition ? told.Position : null)),
        Restarts = report.Restarts.Take(MostItems).DistinctBy(told => (told.Component, told.Ordinal))
            .ToImmutableDictionary(told => InstanceId.Of(told.Component, told.Ordinal), told => new Restarts(told.Count, told.LastMs, Clip.To(told.Last, LongestText))),
        Standbys = report.Standbys.Take(MostItems).DistinctBy(told => (told.Component, told.Ordinal))
            .ToImmutableDictionary(told => InstanceId.Of(told.Component, told.Ordinal), told => new StandbyCopy(told.MomentMs, told.HeldMs, Clip.To(told.Problem, LongestText)) { Lineage = told.Lineage, Term = told.Term, Kept = told.KeptVersion > 0 ? new KeptCopy(told.KeptVersion, told.KeptMomentMs) : null }),
        Work = [.. report.Work.Take(MostWork).Select(Read).OfType<WorkResult>()],
    };

    /// <summary>
    /// Returns the reported statuses that belong to a current assignment of the node and differ from the recorded ones.
    /// </summary>
    public static List<StatusRecord> News(AgentReport report, ComponentTables running)
    {
        var news = new List<StatusRecord>();
        foreach (var status in report.Statuses)
        {
            if (running.Assignments.Find(InstanceId.Of(status.Component, status.Ordinal)) is { } held
                && held.Node.Value == report.NodeId && held.Generation == status.Generation && Differs(status, held, running.StatusOf(held)))
            {
                news.Add(status);
            }
        }

        return news;
    }

    public static StatusNote NoteOf(StatusRecord status) =>
        ComponentWords.TryParse<StatusNote>(status.Note, out var note) ? note : LegacyStatusText.Decode(status.Detail);

    private static WorkResult? Read(WorkReport work) =>
        Words.TryParseWorkState(work.State, out var state) ? new WorkResult(work.Id, state, Clip.To(work.Detail, Job.MaxMessage)) : null;

    private static bool Differs(StatusRecord status, Assignment held, InstanceStatus? recorded) =>
        recorded is null
        || (status.HomeMade && !held.HomeMade)
        || recorded.ReportedNote.WordOrEmpty() != status.Note
        || recorded.State.Word() != status.State || recorded.Detail != status.Detail || recorded.SpecVersion != status.SpecVersion || recorded.Restart != status.Restart;
}

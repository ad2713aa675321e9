using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Combines the parts of an instance for the report to the cluster: one status, one lease and one position per instance.
/// </summary>
internal static class WholeFacts
{
    /// <summary>Prefix of the detail of a part that is waiting for something before it starts.</summary>
    private const string Waits = "waits ";

    /// <summary>Separates the details of two parts. It may also occur inside a detail.</summary>
    private const string Between = "; ";

    /// <summary>States in ascending order of severity.</summary>
    private static readonly InstanceState[] _weights =
    [
        InstanceState.Stopped, InstanceState.Healthy, InstanceState.Pending, InstanceState.Starting, InstanceState.Preparing, InstanceState.Fetching, InstanceState.Backoff,
        InstanceState.Unhealthy, InstanceState.Failed, InstanceState.GaveUp, InstanceState.CrashLoop, InstanceState.Fenced, InstanceState.DataLost,
    ];

    /// <summary>Returns one combined entry per instance.</summary>
    /// <param name="all">The parts of each instance must be adjacent. A part without an assignment belongs to a previous version,
    /// or to an instance that is no longer on this node.</param>
    public static IEnumerable<InstanceFacts> Of(IEnumerable<InstanceFacts> all)
    {
        var together = new List<InstanceFacts>();
        foreach (var facts in all)
        {
            if (together.Count > 0 && together[0].Instance.Whole != facts.Instance.Whole)
            {
                if (WholeOf(together) is { } whole)
                {
                    yield return whole;
                }

                together.Clear();
            }

            together.Add(facts);
        }

        if (WholeOf(together) is { } last)
        {
            yield return last;
        }
    }

    /// <summary>
    /// Derives a part's status from the recorded status of its instance. The part may be running since an earlier version. It
    /// gets only its own share of the detail, and is not marked as having given up because another part did.
    /// </summary>
    public static InstanceStatus OfPart(InstanceStatus status, Assignment order)
    {
        if (order.Whole is not { } whole)
        {
            return status;
        }

        var detail = status.State == InstanceState.Healthy || status.Note == StatusNote.Done ? status.Detail : DetailOf(order, status.Detail);
        return status with
        {
            State = status.State == InstanceState.GaveUp && (detail.Length == 0 || detail.StartsWith(Waits, StringComparison.Ordinal)) ? InstanceState.Starting : status.State,
            Detail = detail,
            ReportedNote = detail == status.Detail ? status.ReportedNote : StatusNote.None,
            SpecVersion = status.SpecVersion == whole.RunVersion ? order.RunVersion : status.SpecVersion,
            Whole = status,
        };
    }

    /// <summary>
    /// Extracts one part's detail from the text that <see cref="Words"/> produced. Empty if the part had no detail.
    /// </summary>
    private static string DetailOf(Assignment part, string all)
    {
        var own = $"{part.Instance.Part}: ";
        var rest = all.Split(Between).SkipWhile(words => !words.StartsWith(own, StringComparison.Ordinal)).ToList();
        return rest.Count == 0 ? "" : string.Join(Between, rest.TakeWhile((words, at) => at == 0 || !BeginsPart(words)))[own.Length..];

        bool BeginsPart(string words) => PartOrders.Of(part.Whole!).Any(other =>
            words.StartsWith($"{other.Instance.Part}: ", StringComparison.Ordinal) || words.StartsWith($"{other.Instance.Part} is ", StringComparison.Ordinal));
    }

    /// <summary>Returns null if the instance is no longer assigned to this node.</summary>
    private static InstanceFacts? WholeOf(List<InstanceFacts> together)
    {
        var (ordered, former) = (together.FindAll(facts => facts.Order is { IsRelease: false }), together.FindAll(facts => facts is { Order: null or { IsRelease: true }, IsIdle: false }));
        if (ordered.Count == 0)
        {
            return null;
        }

        var whole = ordered[0].Order!.Whole is null ? ordered[0] : Of(ordered);
        return former.Count == 0 ? whole : whole with
        {
            // A leftover run may still write, so no other node may take over the instance or its data until that run has exited
            // (invariant 7).
            Alive = [.. whole.Alive, .. former.SelectMany(facts => facts.Alive)],
            Starting = whole.Starting ?? former.Select(facts => facts.Starting).FirstOrDefault(run => run is not null),
            LeaseAskedMs = Math.Max(whole.LeaseAskedMs, former.Max(facts => facts.LeaseAskedMs)),
            Status = whole.Status is { State: InstanceState.Stopped } status ? status with { State = InstanceState.Starting, Detail = LocalDiff.FormerEnds, Note = StatusNote.None } : whole.Status,
        };
    }

    private static InstanceFacts Of(List<InstanceFacts> parts) => parts[0] with
    {
        Instance = parts[0].Instance.Whole,
        Order = parts[0].Order!.Whole,
        Recorded = parts[0].Recorded?.Whole ?? parts[0].Recorded,
        Alive = [.. parts.SelectMany(part => part.Alive)],
        Starting = parts.Select(part => part.Starting).FirstOrDefault(run => run is not null),
        Former = parts.Select(part => part.Former).OfType<FormerLease>().MaxBy(lease => lease.EndBootMs),
        LeaseAskedMs = parts.Max(part => part.LeaseAskedMs),
        Position = parts.Select(part => part.Position).OfType<Position>().FirstOrDefault(),
        Status = parts.TrueForAll(part => part.Status is not null) ? StatusOf(parts) : null,
    };

    /// <summary>The instance takes the state of its worst part. The detail lists the parts that are not healthy.</summary>
    private static LocalStatus StatusOf(List<InstanceFacts> parts)
    {
        // Completed run-once parts are ignored. The instance is done when all parts are.
        var counted = parts.FindAll(part => part.Status!.Note != StatusNote.Done);
        var isDone = counted.Count == 0;
        counted = isDone ? parts : counted;
        var running = counted.Exists(part => part.Status!.State != InstanceState.Stopped) ? counted.FindAll(part => part.Status!.State != InstanceState.Stopped) : counted;
        var worst = running.MaxBy(part => Array.IndexOf(_weights, part.Status!.State))!.Status!;
        return worst with
        {
            SpecVersion = parts.Where(part => part.Status!.SpecVersion != part.Order!.RunVersion).Select(part => part.Status!.SpecVersion).DefaultIfEmpty(parts[0].Order!.Whole!.RunVersion).Min(),
            Restart = parts.Min(part => part.Status!.Restart),
            HomeMade = parts.Exists(part => part.Status!.HomeMade),
            Note = isDone ? StatusNote.Done : NoteOf([.. running.Select(part => part.Status!)]),
                    Detail = isDone ? StatusNote.Done.Sentence() : CombineDetails(worst.State, running),
                };
            }

            private static string CombineDetails(InstanceState worst, List<InstanceFacts> running) => worst == InstanceState.Healthy
                ? running.Select(part => part.Status!.Detail).FirstOrDefault(detail => detail.Length > 0) ?? ""
                : Model.Clip.To(string.Join(Between, running.Where(part => part.Status!.State != InstanceState.Healthy).Select(Words)), LocalStatus.MaxDetail);

    /// <summary>Returns the note of the first part that the instance's detail mentions.</summary>
    private static StatusNote NoteOf(List<LocalStatus> parts)
    {
        var unhealthy = parts.FindAll(part => part.State != InstanceState.Healthy);
        var noted = unhealthy.Count == 0 ? parts.Find(part => part.Detail.Length > 0) : unhealthy.Find(part => part.Note != StatusNote.None);
        return noted?.Note ?? StatusNote.None;
    }

    private static string Words(InstanceFacts part) => part.Status! is { Detail.Length: > 0 } status ? $"{part.Instance.Part}: {status.Detail}" : $"{part.Instance.Part} is {part.Status!.State.Word().Replace('_', ' ')}";
}

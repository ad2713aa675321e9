using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>What the cluster hears of instances with parts: one status, one lease and one position for all of them.</summary>
internal static class WholeFacts
{
    /// <summary>How the detail of a part begins that has not started because of something else.</summary>
    private const string Waits = "waits ";

    /// <summary>Between the details of two parts. A detail may have it, too.</summary>
    private const string Between = "; ";

    /// <summary>From what says least about an instance to what people must know first.</summary>
    private static readonly InstanceState[] _weights =
    [
        InstanceState.Stopped, InstanceState.Healthy, InstanceState.Pending, InstanceState.Starting, InstanceState.Preparing, InstanceState.Fetching, InstanceState.Backoff,
        InstanceState.Unhealthy, InstanceState.Failed, InstanceState.GaveUp, InstanceState.CrashLoop, InstanceState.Fenced, InstanceState.DataLost,
    ];

    /// <param name="all">Those of one instance side by side. What no order knows belongs to a former version, or to an instance that has left.</param>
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
    /// What is recorded of an instance, as it holds for one of its parts. The part may run since an earlier version. It has only its own share of the detail, and has
    /// not given up because another one has.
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

    /// <summary>Takes back what <see cref="Words"/> gave for one part; empty where that had no detail.</summary>
    private static string DetailOf(Assignment part, string all)
    {
        var own = $"{part.Instance.Part}: ";
        var rest = all.Split(Between).SkipWhile(words => !words.StartsWith(own, StringComparison.Ordinal)).ToList();
        return rest.Count == 0 ? "" : string.Join(Between, rest.TakeWhile((words, at) => at == 0 || !BeginsPart(words)))[own.Length..];

        bool BeginsPart(string words) => PartOrders.Of(part.Whole!).Any(other =>
            words.StartsWith($"{other.Instance.Part}: ", StringComparison.Ordinal) || words.StartsWith($"{other.Instance.Part} is ", StringComparison.Ordinal));
    }

    /// <summary>Null for an instance that has left.</summary>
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
            // What still runs may write, so nobody takes the instance or its data over before it has ended (invariant 7).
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

    /// <summary>The instance is as well as the part that is worst off, and says which parts keep it from being healthy.</summary>
    private static LocalStatus StatusOf(List<InstanceFacts> parts)
    {
        // What has run once and is done says nothing about the others. The instance is done when all are.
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
            Detail = isDone ? StatusNote.Done.Sentence()
                : worst.State == InstanceState.Healthy
                ? running.Select(part => part.Status!.Detail).FirstOrDefault(detail => detail.Length > 0) ?? ""
                : Model.Clip.To(string.Join(Between, running.Where(part => part.Status!.State != InstanceState.Healthy).Select(Words)), LocalStatus.MaxDetail),
        };
    }

    /// <summary>Returns the note of the first part that the instance's detail mentions.</summary>
    private static StatusNote NoteOf(List<LocalStatus> parts)
    {
        var unhealthy = parts.FindAll(part => part.State != InstanceState.Healthy);
        var noted = unhealthy.Count == 0 ? parts.Find(part => part.Detail.Length > 0) : unhealthy.Find(part => part.Note != StatusNote.None);
        return noted?.Note ?? StatusNote.None;
    }

    private static string Words(InstanceFacts part) => part.Status! is { Detail.Length: > 0 } status ? $"{part.Instance.Part}: {status.Detail}" : $"{part.Instance.Part} is {part.Status!.State.Word().Replace('_', ' ')}";
}

using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Changes;

/// <summary>The periods of one tree since the oldest state that another copy may have. This class has no clock and no I/O.</summary>
internal sealed class ChangeHistory
{
    /// <summary>Older changes are forgotten beyond this number of files and chunks.</summary>
    public const int MaxEntries = 100_000;

    private const int MaxPeriodsPerStream = 8;
    private const int MaxPeriods = 64;

    /// <summary>The first position in the oldest stream whose later changes are all known.</summary>
    private long _knownFrom;

    /// <summary>Oldest first.</summary>
    public List<Period> Periods { get; private init; } = [];

    /// <summary>The state at which the tree was promoted, for as long as all changes since then are known.</summary>
    public StreamPlace? Origin { get; private set; }

    /// <summary>Has only gaps: those for which no sender has yet searched the whole tree.</summary>
    public ChangeSet Unchecked { get; set; } = new(bornFrom: long.MaxValue);

    /// <summary>The last sender whose changes the tree has.</summary>
    public long Stream => Periods[^1].Stream is not 0 and var stream ? stream : Origin?.Stream ?? 0;

    public static ChangeHistory ForPromotion(StreamPlace origin, long now) =>
        new() { Origin = origin, Periods = [new Period(stream: 0, new ChangeSet(now)) { Deadline = now, End = 0 }] };

    public static ChangeHistory Decode(ref ByteReader reader) =>
        new()
        {
            _knownFrom = reader.Read<long>(),
            Origin = reader.Read<StreamPlace>() is { Stream: not 0 } origin ? origin : null,
            Periods = reader.ReadList(Period.Decode),
            Unchecked = ChangeSet.Decode(ref reader),
        };

    public ByteWriter Encode(ByteWriter writer) =>
        Unchecked.Encode(writer.Write(_knownFrom).Write(Origin ?? default).WriteList(Periods, period => period.Encode(writer)));

    /// <summary>Begins a period. Before the first one of a sender, other programs may have changed the tree.</summary>
    public Period Begin(long stream, long now, long deadline)
    {
        var (last, period) = (Periods.LastOrDefault(), new Period(stream, new ChangeSet(now)) { Deadline = deadline });
        if (last?.Stream == stream)
        {
            period.Intents = last.Intents + 1;
        }
        else if (last is not null)
        {
            period.Changes.AddGap(last.Deadline, now);
            Unchecked.AddGap(last.Deadline, now);
        }

        Periods.Add(period);
        return period;
    }

    /// <summary>Returns the content that may differ from that of a copy at the given place, or null if any may.</summary>
    /// <param name="running">The stream that is being written, whose last period has not ended.</param>
    public ChangeSet? Since(StreamPlace place, long running)
    {
        var first = Periods.FindIndex(period => period.Stream == place.Stream);
        if (place.Stream == 0 || first < 0 || (first == 0 && place.Position < _knownFrom))
        {
            return null;
        }

        var last = Periods.FindLast(period => period.Stream == place.Stream)!;
        var hasAllRecords = place.Stream == running || last.End is not null || place.Intents <= last.Intents;
        return hasAllRecords ? Union(Periods.Skip(first).Where(period => !IsIn(period, place.Stream, place.Position))) : null;
    }

    public ChangeSet? SinceOrigin() => Origin is null ? null : Union(Periods);

    /// <summary>Forgets what a complete standby at the given position does not need, and keeps the rest within its bounds.</summary>
    public void Trim(long stream, long? confirmed)
    {
        while (Periods is [var oldest, _, ..] && (oldest.Stream != stream || oldest.End is not null))
        {
            var isNeeded = confirmed is not { } position || (oldest.Stream == stream && !IsIn(oldest, stream, position));
            if (isNeeded && Periods.Count <= MaxPeriods && Periods.Sum(period => period.Changes.Count) <= MaxEntries)
            {
                break;
            }

            Periods.RemoveAt(0);
            (Origin, _knownFrom) = (null, Periods[0].Stream == oldest.Stream ? oldest.End ?? long.MaxValue : 0);
        }

        while (
            Periods.FindAll(period => period.Stream == stream && period.End is not null) is [var older, var newer, ..] ended
            && ended.Count > MaxPeriodsPerStream
        )
        {
            older.Changes.Add(newer.Changes);
            (older.Deadline, older.Intents, older.End) = (newer.Deadline, newer.Intents, newer.End);
            Periods.Remove(newer);
        }
    }

    private static bool IsIn(Period period, long stream, long position) => period.Stream == stream && period.End <= position;

    private static ChangeSet Union(IEnumerable<Period> periods)
    {
        var union = new ChangeSet(bornFrom: long.MaxValue);
        foreach (var period in periods)
        {
            union.Add(period.Changes);
        }

        return union;
    }
}

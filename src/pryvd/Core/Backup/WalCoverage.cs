using System.Globalization;
using System.Text.RegularExpressions;
using static System.FormattableString;

namespace Pryvd.Backup;

/// <summary>The WAL segments of one timeline with the numbers from <paramref name="First"/> to just before <paramref name="End"/>.</summary>
public readonly record struct SegmentRange(long Timeline, long First, long End);

/// <summary>Records which WAL an <see cref="ArchivedLog"/> contains, and which WAL a replay to its end reads.</summary>
/// <param name="Position">The end of the WAL in bytes.</param>
/// <param name="HasEnd">Whether the unfinished segment is contained up to that position.</param>
/// <param name="Needed">The finished segments of the database's history. Timelines from long ago are missing.</param>
/// <param name="Stored">The finished segments that are contained.</param>
public sealed partial record WalCoverage(
    long SegmentBytes,
    long Position,
    bool HasEnd,
    IReadOnlyList<SegmentRange> Needed,
    IReadOnlyList<SegmentRange> Stored
)
{
    private const int PageBytes = 8_192;

    /// <summary>Whether the file is a part of an unfinished segment, which only a primary writes.</summary>
    public static bool IsPiece(string file) => PieceName().IsMatch(file);

    /// <summary>Returns the time up to which the WAL was complete, and what the files cover. Returns null for invalid text.</summary>
    /// <param name="logEnd">
    /// The text that the hook 'archive' writes: the Unix time, the segment size, the last segment and its length, and then a line
    /// with the number and the end of each earlier timeline.
    /// </param>
    public static (DateTimeOffset Time, WalCoverage Wal)? Read(string logEnd, IReadOnlyList<string> files)
    {
        if (LogEnd().Match(logEnd) is not { Success: true } match)
        {
            return null;
        }

        var (size, segment, length) = (Number(match, "size"), match.Groups["segment"].Value, Number(match, "length"));
        var head = RangeOf(segment, size);
        var parents = match.Groups["parent"].Captures.Select(capture => Number(capture.Value)).ToList();
        var switches = match
            .Groups["high"]
            .Captures.Zip(match.Groups["low"].Captures, (high, low) => ((Hex(high.Value) << 32) + Hex(low.Value)) / size)
            .ToList();

        // The segment in which a timeline begins is read from that timeline. The hook omits the oldest switches.
        var starts = switches.Prepend(parents is [] or [1, ..] ? 0 : switches[0]);
        var needed = parents
            .Append(head.Timeline)
            .Zip(starts, switches.Append(head.First))
            .Select(range => new SegmentRange(range.First, range.Second, range.Third));
        var stored = Merge(files.Where(file => SegmentName().IsMatch(file)).Select(file => RangeOf(file, size)));
        var hasEnd = Contains(stored, head) || LengthOfPieces(segment, files) >= length;
        var wal = new WalCoverage(size, (head.First * size) + length, hasEnd, [.. needed], stored);
        return (DateTimeOffset.FromUnixTimeSeconds(Number(match, "time")), wal);
    }

    /// <summary>Returns null unless the text is the result of <see cref="Format"/>.</summary>
    public static WalCoverage? Parse(string? text) =>
        Formatted().Match(text ?? "") is { Success: true } match
            ? new WalCoverage(
                Number(match, "size"),
                Number(match, "position"),
                match.Groups["end"].Value == "1",
                ParseRanges(match.Groups["needed"]),
                ParseRanges(match.Groups["stored"])
            )
            : null;

    /// <summary>Returns the value of a restic tag, which cannot contain a comma.</summary>
    public string Format() =>
        Invariant($"{SegmentBytes}/{Position}/{(HasEnd ? 1 : 0)}/{FormatRanges(Needed)}/{FormatRanges(Stored)}");

    /// <summary>Whether a replay from a position reaches the end of this WAL.</summary>
    /// <param name="available">The segments that the replay can read, as <see cref="Merge"/> returns them.</param>
    public bool IsReachedFrom(long position, IReadOnlyList<SegmentRange> available) =>
        HasEnd
        && Needed
            .Select(range => range with { First = Math.Max(range.First, (position - 1) / SegmentBytes) })
            .All(range => range.First >= range.End || Contains(available, range));

    /// <summary>Joins the ranges that touch or overlap.</summary>
    public static List<SegmentRange> Merge(IEnumerable<SegmentRange> ranges)
    {
        var merged = new List<SegmentRange>();
        foreach (var range in ranges.OrderBy(range => (range.Timeline, range.First)))
        {
            if (merged is [.., var last] && last.Timeline == range.Timeline && last.End >= range.First)
            {
                merged[^1] = last with { End = Math.Max(last.End, range.End) };
            }
            else
            {
                merged.Add(range);
            }
        }

        return merged;
    }

    private static bool Contains(IEnumerable<SegmentRange> ranges, SegmentRange part) =>
        ranges.Any(range => range.Timeline == part.Timeline && range.First <= part.First && range.End >= part.End);

    private static long LengthOfPieces(string segment, IEnumerable<string> files) =>
        files
            .Where(file => file.StartsWith(segment, StringComparison.Ordinal))
            .Order(StringComparer.Ordinal)
            .Select(file => PieceName().Match(file))
            .Where(piece => piece.Success)
            .Aggregate(0L, (length, piece) => Number(piece, "page") * PageBytes <= length ? Number(piece, "end") : length);

    /// <summary>A segment's name consists of its timeline, the upper 32 bits of its position, and its number within those 4 GB.</summary>
    private static SegmentRange RangeOf(string name, long size)
    {
        var number = (Hex(name[8..16]) * ((1L << 32) / size)) + Hex(name[16..24]);
        return new SegmentRange(Hex(name[..8]), number, number + 1);
    }

    private static string FormatRanges(IEnumerable<SegmentRange> ranges) =>
        string.Concat(ranges.Select(range => Invariant($"+{range.Timeline}.{range.First}.{range.End}")));

    private static List<SegmentRange> ParseRanges(Group numbers) =>
        [
            .. numbers
                .Captures.Select(capture => Number(capture.Value))
                .Chunk(3)
                .Select(range => new SegmentRange(range[0], range[1], range[2])),
        ];

    private static long Number(Match match, string group) => Number(match.Groups[group].Value);

    private static long Number(string text) => long.Parse(text, NumberStyles.None, CultureInfo.InvariantCulture);

    private static long Hex(string text) => long.Parse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);

    [GeneratedRegex(
        @"^(?<time>[0-9]{1,11}) (?<size>[1-9][0-9]{6,9}) (?<segment>[0-9A-F]{8}0[0-9A-F]{7}0{5}[0-9A-F]{3}) (?<length>[0-9]{1,10})\n"
            + @"(?:(?<parent>[0-9]{1,10})\t(?<high>[0-9A-F]{1,7})/(?<low>[0-9A-F]{1,8})\n)*\n?\z"
    )]
    private static partial Regex LogEnd();

    [GeneratedRegex(
        @"^(?<size>[1-9][0-9]{0,9})/(?<position>[0-9]{1,18})/(?<end>[01])/(?:\+(?<needed>[0-9]{1,18})(?:\.(?<needed>[0-9]{1,18})){2})*"
            + @"/(?:\+(?<stored>[0-9]{1,18})(?:\.(?<stored>[0-9]{1,18})){2})*\z"
    )]
    private static partial Regex Formatted();

    [GeneratedRegex(@"^[0-9A-F]{24}\.(?:gz|raw)\z")]
    private static partial Regex SegmentName();

    [GeneratedRegex(@"^[0-9A-F]{24}-(?<end>[0-9]{10})-(?<page>[0-9]{1,7})\.gz\z")]
    private static partial Regex PieceName();
}

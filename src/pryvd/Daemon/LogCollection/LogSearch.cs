using Pryv.V1;
using Pryvd.Guard.Output;

namespace Pryvd.LogCollection;

/// <summary>Searches the logs that this node has collected, newest hour first, until enough lines are found.</summary>
internal sealed class LogSearch(LogStore store)
{
    public const int MaxLines = 10_000;

    /// <summary>Size of the line buffer. It is large enough for a stored line in which every character is escaped.</summary>
    private const int MaxLineBytes = 1 << 20;
    private const int BufferBytes = 256 << 10;

    /// <param name="request">The search request, which must have an end time and a line limit.</param>
    /// <param name="mayRead">
    /// Returns whether the caller may read the lines of the node with the given name. Passed to <see cref="LineMatcher"/>.
    /// </param>
    public FoundLogs Find(FindLogsRequest request, Func<string, bool> mayRead, CancellationToken cancel)
    {
        var match = new LineMatcher(request, mayRead);
        var newest = new NewestLines(request.Most);
        var (first, last) = (HourOf(request.SinceMs), HourOf(request.UntilMs));
        var hours = FoldersFor(request)
            .SelectMany(folder => folder.Files())
            .Where(file =>
                string.CompareOrdinal(StoreFolder.HourOf(file), first) >= 0
                && string.CompareOrdinal(StoreFolder.HourOf(file), last) <= 0
            )
            .GroupBy(StoreFolder.HourOf)
            .OrderByDescending(hour => hour.Key, StringComparer.Ordinal)
            .ToList();
        var read = hours
            .TakeWhile(_ => !newest.IsFull)
            .Sum(hour =>
            {
                hour.ToList().ForEach(file => Scan(file, match, newest, cancel));
                return 1;
            });
        return new FoundLogs { Lines = { newest.InOrder() }, IsCut = newest.IsTruncated || read < hours.Count };
    }

    private IEnumerable<StoreFolder> FoldersFor(FindLogsRequest request)
    {
        if (request.Category.Length > 0)
        {
            return [DaemonLogSink.IsImportant(request.Category) ? store.Important : store.Others];
        }

        return request.Subject.Length > 0 ? [store.Others] : [store.Others, store.Important];
    }

    private static string HourOf(long milliseconds) => StoreFolder.HourOf(DateTimeOffset.FromUnixTimeMilliseconds(milliseconds));

    private static void Scan(FileInfo file, LineMatcher match, NewestLines newest, CancellationToken cancel)
    {
        try
        {
            using var content = new FileStream(
                file.FullName,
                FileMode.Open,
                FileAccess.Read,
                FileShare.ReadWrite | FileShare.Delete,
                bufferSize: 0
            );
            var buffer = new byte[BufferBytes];
            var lines = new LineSplitter(MaxLineBytes);
            while (content.Read(buffer) is var length and > 0)
            {
                cancel.ThrowIfCancellationRequested();
                lines.Take(buffer.AsSpan(0, length), line =>
                {
                    if (match.Match(line) is { } found)
                    {
                        newest.Add(found);
                    }
                });
            }
        }
        catch (FileNotFoundException)
        {
            // The file was deleted in the meantime to free space.
        }
    }
}

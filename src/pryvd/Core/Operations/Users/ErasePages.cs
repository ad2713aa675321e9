using System.Globalization;
using Pryvd.Model;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Splits a node's response to <see cref="UserEraseJob"/> into pages, because the leader truncates responses at
/// <see cref="Job.MaxMessage"/> characters. Each line starts with a timestamp or <see cref="UserEraseJob.DeletedPrefix"/>,
/// followed by a description.
/// </summary>
public static class ErasePages
{
    /// <summary>
    /// The job field that stores the last line received from a paged response. The next page starts after that line.
    /// </summary>
    public static readonly JobField<string> Cursor = JobField.Text("after");

    /// <summary>If more pages follow, the last line of a page starts with this prefix.</summary>
    private const string MorePrefix = "00 ";

    /// <summary>
    /// Maximum number of characters of content per page. The rest is reserved for a header line and a continuation line.
    /// </summary>
    private const int MaxPageLength = Job.MaxMessage - 60;

    /// <param name="lines">All lines of the response, before it is split into pages.</param>
    /// <param name="cursor">The value of <see cref="Cursor"/>; empty for the first page.</param>
    public static string Write(IEnumerable<string> lines, string cursor)
    {
        var rest = lines
            .Select(line => Clip.To(line.ReplaceLineEndings(" "), MaxPageLength))
            .Where(line => string.CompareOrdinal(DescriptionOf(line), DescriptionOf(cursor)) > 0)
            .OrderBy(DescriptionOf, StringComparer.Ordinal)
            .ToList();
        var length = -1;
        var page = rest.TakeWhile(line => (length += line.Length + 1) <= MaxPageLength).ToList();
        if (page.Count < rest.Count)
        {
            page.Add(string.Create(CultureInfo.InvariantCulture, $"{MorePrefix}{rest.Count - page.Count} more entries"));
        }

        return string.Join('\n', page);
    }

    /// <summary>Parses one page of a node's response.</summary>
    /// <param name="answer">The node's response.</param>
    /// <returns>The lines, and the cursor for the next page, which is empty after the last page.</returns>
    public static (IReadOnlyList<string> Lines, string Cursor) Read(string answer)
    {
        var lines = answer.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        if (lines is [.., var last, var marker] && marker.StartsWith(MorePrefix, StringComparison.Ordinal))
        {
            return (lines[..^1], last);
        }

        return (lines, "");
    }

    private static string DescriptionOf(string line) => line.TrimStart("0123456789".ToCharArray());
}

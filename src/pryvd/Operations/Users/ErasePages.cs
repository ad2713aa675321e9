using System.Globalization;
using Pryvd.Model;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Splits a node's answer to <see cref="UserEraseJob"/> into pages, because the leader cuts each answer at
/// <see cref="Job.MaxMessage"/> characters. A line is a time or <see cref="UserEraseJob.DeletedPrefix"/>, followed by a description.
/// </summary>
public static class ErasePages
{
    /// <summary>The job's value with the last line that it has received. The next page starts after that line.</summary>
    public static readonly JobField<string> Cursor = JobField.Text("after");

    /// <summary>Starts the last line of a page that has a successor. A leader before 0.5 reads it as "no known time".</summary>
    private const string MoreMark = "00 ";

    /// <summary>Leaves room for the first and the last line of a page.</summary>
    private const int MaxPageLength = Job.MaxMessage - 60;

    /// <param name="lines">The whole answer.</param>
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
            page.Add(string.Create(CultureInfo.InvariantCulture, $"{MoreMark}{rest.Count - page.Count} more entries"));
        }

        return string.Join('\n', page);
    }

    /// <param name="answer">What a node has answered.</param>
    /// <param name="node">The name of that node.</param>
    /// <returns>The lines, and the cursor for the next page, which is empty after the last page.</returns>
    public static (IReadOnlyList<string> Lines, string Cursor) Read(string answer, string node)
    {
        var lines = answer.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        if (lines is [.., var last, var mark] && mark.StartsWith(MoreMark, StringComparison.Ordinal))
        {
            return (lines[..^1], last);
        }

        // Only a node before 0.5 fills an answer, and its last line is cut.
        return answer.Length < Job.MaxMessage - 1
            ? (lines, "")
            : ([.. lines[..^1], $"0 further copies, which the old version of pryvd on {node} cannot report"], "");
    }

    private static string DescriptionOf(string line) => line.TrimStart("0123456789".ToCharArray());
}

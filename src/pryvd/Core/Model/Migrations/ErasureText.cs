using System.Globalization;
using Pryv.Internal.V1;

namespace Pryvd.Model.Jobs;

/// <summary>
/// Below cluster version 11, an <see cref="ErasureReport"/> is sent as lines, in pages of at most <see cref="Job.MaxMessage"/>
/// characters. Each page of <see cref="JobWork.UserForget"/> starts with the number of deleted backups.
/// </summary>
public static class ErasureText
{
    /// <summary>The job's copy of <see cref="ErasureReport.ContinuesAfter"/>.</summary>
    public static readonly JobField<string> Cursor = JobField.Text("after");

    private const char DeletedPrefix = '+';

    /// <summary>Starts the last line of a page that is not the last.</summary>
    private const string MorePrefix = "00 ";

    /// <summary>Leaves room for the first and the last line.</summary>
    private const int MaxPageLength = Job.MaxMessage - 60;

    /// <param name="cursor">The value of <see cref="Cursor"/>; empty for the first page.</param>
    public static string WritePage(string action, ErasureReport report, string cursor)
    {
        var rest = report
            .Remaining.Select(item => string.Create(CultureInfo.InvariantCulture, $"{item.UntilMs} {item.Description}"))
            .Concat(report.Deleted.Select(description => DeletedPrefix + description))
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

        if (action == JobWork.UserForget)
        {
            page.Insert(0, (cursor.Length == 0 ? report.DeletedBackups : 0).ToString(CultureInfo.InvariantCulture));
        }

        return string.Join('\n', page);
    }

    public static ErasureReport ReadPage(string action, string page)
    {
        var (report, lines) = (new ErasureReport(), page.Split('\n', StringSplitOptions.RemoveEmptyEntries));
        if (lines is [.., var last, var marker] && marker.StartsWith(MorePrefix, StringComparison.Ordinal))
        {
            (lines, report.ContinuesAfter) = (lines[..^1], last);
        }

        if (
            action == JobWork.UserForget
            && lines.Length > 0
            && int.TryParse(lines[0], CultureInfo.InvariantCulture, out var count)
        )
        {
            (lines, report.DeletedBackups) = (lines[1..], count);
        }

        foreach (var line in lines)
        {
            if (line[0] == DeletedPrefix)
            {
                report.Deleted.Add(line[1..]);
                continue;
            }

            var description = DescriptionOf(line);
            _ = long.TryParse(line.AsSpan(..^description.Length), CultureInfo.InvariantCulture, out var untilMs);
            report.Remaining.Add(new RemainingData { UntilMs = untilMs, Description = description.TrimStart(' ') });
        }

        return report;
    }

    private static string DescriptionOf(string line) => line.TrimStart("0123456789".ToCharArray());
}

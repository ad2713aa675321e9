using System.Text;
using System.Text.RegularExpressions;

namespace Pryvd.Specs.Units;

/// <summary>
/// Parses unit files. <c>systemctl cat</c> prints several files in sequence, each after a comment with its path, so a text may
/// contain several units and several files per unit.
/// </summary>
internal static partial class UnitParser
{
    private const StringComparison Ordinal = StringComparison.Ordinal;

    /// <summary>Returns the settings, grouped by unit name.</summary>
    /// <param name="file">The file name, which is the unit name unless the text has path comments.</param>
    public static ILookup<string, UnitSetting> Read(string file, string text)
    {
        var settings = new List<(string Unit, UnitSetting Setting)>();
        var (unit, source, offset, section, fileStart) = (NameOf(file), file, 0, "", 0);
        var lines = UnitSyntax.Lines(text).ToList();
        for (var at = 0; at < lines.Count; at++)
        {
            if (PathComment().Match(lines[at].TrimEnd()) is { Success: true } path)
            {
                source = path.Groups[1].Value;

                // For a unit such as app@blue, 'systemctl cat' prints the template app@.service and then its drop-in files. All
                // their settings belong to app@blue.
                var isOfInstance =
                    UnitFolders.TemplateOf(unit) == NameOf(source)
                    && (settings.Count == fileStart || source.EndsWith(".conf", Ordinal));
                (unit, offset, section, fileStart) = (isOfInstance ? unit : NameOf(source), at + 1, "", settings.Count);
            }
            else if (UnitSyntax.SectionName().Match(lines[at].TrimEnd()) is { Success: true } name)
            {
                section = name.Groups[1].Value;
            }
            else if (!UnitSyntax.IsComment(lines[at]) && lines[at].IndexOf('=', Ordinal) is > 0 and var sign)
            {
                var line = at - offset + 1;
                settings.Add(
                    (
                        unit,
                        new UnitSetting(
                            section,
                            lines[at][..sign].Trim(),
                            JoinContinuations(lines, ref at)[(sign + 1)..].Trim(),
                            source,
                            line
                        )
                    )
                );
            }
        }

        return settings.ToLookup(item => item.Unit, item => item.Setting, StringComparer.Ordinal);
    }

    /// <summary>Joins a line with its continuation lines. Comment lines between them are skipped.</summary>
    private static string JoinContinuations(List<string> lines, ref int at)
    {
        var joined = new StringBuilder(lines[at]);
        while (EndsWithBackslash(joined))
        {
            // A line that ends with a backslash is not continued into the next file of the 'systemctl cat' output.
            var hasMore = at + 1 < lines.Count && !PathComment().IsMatch(lines[at + 1].TrimEnd());
            at += hasMore ? 1 : 0;
            if (!hasMore || !UnitSyntax.IsComment(lines[at]))
            {
                joined.Remove(joined.Length - 1, 1).Append(' ').Append(hasMore ? lines[at] : "");
            }
        }

        return joined.ToString();
    }

    /// <summary>Whether the line ends with an unescaped backslash.</summary>
    private static bool EndsWithBackslash(StringBuilder line)
    {
        var end = line.Length;
        while (end > 0 && line[end - 1] == '\\')
        {
            end--;
        }

        return (line.Length - end) % 2 == 1;
    }

    /// <summary>Returns the unit that a file belongs to. A file in <c>app.service.d</c> belongs to <c>app.service</c>.</summary>
    private static string NameOf(string path)
    {
        var segments = path.Split('/');
        return segments is [.., var folder, _] && folder.EndsWith(".d", Ordinal) ? folder[..^2] : segments[^1];
    }

    [GeneratedRegex(@"^# (/\S+\.(?:service|timer)(?:\.d/[^/\s]+\.conf)?)\z", RegexOptions.CultureInvariant)]
    private static partial Regex PathComment();
}

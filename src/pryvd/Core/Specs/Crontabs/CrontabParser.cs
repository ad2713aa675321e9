using System.Text.RegularExpressions;
using Pryvd.Model.Components;

namespace Pryvd.Specs.Crontabs;

internal static partial class CrontabParser
{
    /// <summary>Whether the first line that is not a comment or a variable is a crontab entry.</summary>
    public static bool IsCrontab(string text) => FirstStatement(text) is { } first && Entry().IsMatch(first);

    /// <summary>Returns the first line that is not blank, a comment or a variable, or null if there is none.</summary>
    public static string? FirstStatement(string text) =>
        Lines(text).FirstOrDefault(line => line.Length > 0 && line[0] != '#' && !Variable().IsMatch(line));

    /// <summary>Returns the entries, and the numbers of the lines that cannot be parsed.</summary>
    public static (IReadOnlyList<CronEntry> Entries, IReadOnlyList<int> Unknown) Read(string text)
    {
        var (entries, unknown, variables, number) = (
            new List<CronEntry>(),
            new List<int>(),
            new Dictionary<string, string>(StringComparer.Ordinal),
            0
        );
        foreach (var line in Lines(text))
        {
            number++;
            if (line.Length == 0 || line[0] == '#')
            {
                continue;
            }

            if (Variable().Match(line) is { Success: true } variable && variables.Count < SpecLimits.Variables)
            {
                variables = new Dictionary<string, string>(variables, StringComparer.Ordinal)
                {
                    [Unquoted(variable.Groups["name"].Value)] = Unquoted(variable.Groups["value"].Value),
                };
            }
            else if (Entry().Match(line) is { Success: true } entry)
            {
                entries.Add(
                    new CronEntry(
                        Spaces().Replace(entry.Groups["times"].Value, " "),
                        entry.Groups["command"].Value,
                        number,
                        variables
                    )
                );
            }
            else
            {
                unknown.Add(number);
            }
        }

        return (entries, unknown);
    }

    private static IEnumerable<string> Lines(string text) =>
        text.TrimStart('\ufeff').ReplaceLineEndings("\n").Split('\n').Select(line => line.Trim());

    private static string Unquoted(string text) =>
        text.Length > 1 && text[0] is '"' or '\'' && text[^1] == text[0] ? text[1..^1] : text;

    [GeneratedRegex(@"^(?<name>[A-Za-z_]\w*|""[^""=]+""|'[^'=]+')\s*=\s*(?<value>.*)\z", RegexOptions.CultureInvariant)]
    private static partial Regex Variable();

    // Matches a crontab entry. The minute field must be numeric, while months and weekdays may be names.
    [GeneratedRegex(
        @"^(?<times>@[a-z_]+|[\d*][\d*/,~-]*(?:\s+[\d*?L][\w*/,~#-]*){2}(?:\s+[\dA-Za-z*][\w*/,~#-]*){2})\s+(?<command>\S.*)\z",
        RegexOptions.CultureInvariant | RegexOptions.IgnoreCase
    )]
    private static partial Regex Entry();

    [GeneratedRegex(@"\s+", RegexOptions.CultureInvariant)]
    private static partial Regex Spaces();
}

using System.Text.RegularExpressions;

namespace Pryvd.Specs;

/// <summary>Recognizes systemd unit files, and the kinds of lines in them.</summary>
internal static partial class UnitSyntax
{
    /// <summary>Whether the first line that is not blank or a comment is a section header.</summary>
    public static bool IsUnit(string text) =>
        Lines(text).FirstOrDefault(line => line.Length > 0 && !IsComment(line)) is { } first
        && SectionName().IsMatch(first.TrimEnd());

    public static IEnumerable<string> Lines(string text) =>
        text.TrimStart('\ufeff').ReplaceLineEndings("\n").Split('\n').Select(line => line.TrimStart());

    public static bool IsComment(string line) => line.StartsWith('#') || line.StartsWith(';');

    [GeneratedRegex(@"^\[([A-Za-z][\w-]*)\]\z", RegexOptions.CultureInvariant)]
    public static partial Regex SectionName();
}

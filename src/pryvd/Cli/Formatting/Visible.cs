using System.Text.RegularExpressions;
using Pryvd.Model;

namespace Pryvd.Cli.Formatting;

/// <summary>
/// Makes untrusted text safe for a terminal. Control characters are escaped, so that no value can move the cursor or fake a line.
/// </summary>
internal static partial class Visible
{
    public static string Sanitize(string text) =>
        text.AsSpan().ContainsAnyExceptInRange(' ', '~') ? TextEscaping.OneLine(text) : text;

    /// <summary>Escapes control characters in a line of a file, but keeps tabs.</summary>
    public static string InFile(string text) => string.Join('\t', text.Split('\t').Select(Sanitize));

    /// <summary>
    /// Sanitizes a line of process output. Tabs and joiner characters are kept, and colour codes are removed because they could
    /// hide text. Only characters that move the cursor or change the text direction are escaped.
    /// </summary>
    public static string Line(string text) =>
        text.Any(TextEscaping.IsHarmful) ? TextEscaping.Prose(Colour().Replace(text, ""), keepsLines: false) : text;

    /// <summary>
    /// Sanitizes text of several lines. Colour codes are escaped rather than removed, because they are part of the value.
    /// </summary>
    public static string Lines(string text) => TextEscaping.Prose(text, keepsLines: true);

    [GeneratedRegex(@"\u001b\[[\d;]*m")]
    private static partial Regex Colour();
}

using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Pryvd.Cli.Formatting;

/// <summary>
/// Makes untrusted text safe for a terminal. Control characters are escaped, so that no value can move the cursor or fake a line.
/// </summary>
internal static partial class Visible
{
    public static string Sanitize(string text) => text.Any(IsHidden) ? Escape(text) : text;

    /// <summary>Escapes control characters in a line of a file, but keeps tabs.</summary>
    public static string InFile(string text) => string.Join('\t', text.Split('\t').Select(Sanitize));

    /// <summary>
    /// Sanitizes a line of process output. Tabs and joiner characters are kept, and colour codes are removed because they could
    /// hide text. Only characters that move the cursor or change the text direction are escaped.
    /// </summary>
    public static string Line(string text) =>
        text.Any(IsHarmful)
            ? string.Concat(Colour().Replace(text, "").Select(c => IsHarmful(c) ? Escape($"{c}") : $"{c}"))
            : text;

    /// <summary>
    /// Sanitizes text of several lines. Colour codes are escaped rather than removed, because they are part of the value.
    /// </summary>
    public static string Lines(string text) =>
        text.Any(IsHarmfulInLines) ? string.Concat(text.Select(c => IsHarmfulInLines(c) ? Escape($"{c}") : $"{c}")) : text;

    private static bool IsHarmfulInLines(char c) => c != '\n' && IsHarmful(c);

    private static bool IsHarmful(char c) =>
        c != '\t'
        && (
            char.IsControl(c)
            || c is '\u061c' or '\u200e' or '\u200f' or (>= '\u2028' and <= '\u202e') or (>= '\u2066' and <= '\u2069')
        );

    [GeneratedRegex(@"\u001b\[[\d;]*m")]
    private static partial Regex Colour();

    private static string Escape(string text)
    {
        var shown = new StringBuilder(text.Length + 8);
        foreach (var c in text)
        {
            shown.Append(
                c switch
                {
                    '\n' => "\\n",
                    '\t' => "\\t",
                    '\r' => "\\r",
                    _ when IsHidden(c) => string.Create(CultureInfo.InvariantCulture, $"\\u{(int)c:x4}"),
                    _ => c.ToString(),
                }
            );
        }

        return shown.ToString();
    }

    // Unicode format characters are treated like control characters, because they can reverse the text direction and conceal
    // text.
    private static bool IsHidden(char c) =>
        char.IsControl(c)
        || CharUnicodeInfo.GetUnicodeCategory(c)
            is UnicodeCategory.Format
                or UnicodeCategory.LineSeparator
                or UnicodeCategory.ParagraphSeparator;
}

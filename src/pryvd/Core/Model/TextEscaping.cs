using System.Globalization;
using System.Text;

namespace Pryvd.Model;

/// <summary>
/// Makes untrusted text safe for terminals, logs and notifications, so that it cannot move the cursor, fake a line or change the
/// text direction.
/// </summary>
internal static class TextEscaping
{
    /// <summary>Escapes everything that cannot be seen, including line breaks, tabs and joiners.</summary>
    public static string OneLine(string text) => Escape(text, IsInvisible);

    /// <summary>Escapes control and direction characters. Tabs and joiners stay, and line breaks on request.</summary>
    public static string Prose(string text, bool keepsLines) => Escape(text, c => IsHarmful(c) && !(keepsLines && c == '\n'));

    public static bool IsHarmful(char c) =>
        c != '\t'
        && (
            char.IsControl(c)
            || c is '\u061c' or '\u200e' or '\u200f' or (>= '\u2028' and <= '\u202e') or (>= '\u2066' and <= '\u2069')
        );

    private static bool IsInvisible(char c) =>
        char.IsControl(c)
        || CharUnicodeInfo.GetUnicodeCategory(c)
            is UnicodeCategory.Format
                or UnicodeCategory.LineSeparator
                or UnicodeCategory.ParagraphSeparator;

    private static string Escape(string text, Func<char, bool> isEscaped)
    {
        if (!text.Any(isEscaped))
        {
            return text;
        }

        var shown = new StringBuilder(text.Length + 8);
        foreach (var c in text)
        {
            _ = c switch
            {
                _ when !isEscaped(c) => shown.Append(c),
                '\n' => shown.Append(@"\n"),
                '\t' => shown.Append(@"\t"),
                '\r' => shown.Append(@"\r"),
                _ => shown.Append(CultureInfo.InvariantCulture, $"\\u{(int)c:x4}"),
            };
        }

        return shown.ToString();
    }
}

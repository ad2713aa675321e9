using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Pryvd.Specs.Yaml;

/// <summary>Formats a string as a YAML scalar that every parser reads back unchanged.</summary>
internal static partial class YamlQuoting
{
    /// <summary>Whether some YAML parser would read the text as a Boolean or null.</summary>
    public static bool IsKeyword(string text) => Keyword().IsMatch(text);

    /// <summary>Returns the text unquoted if that is safe, otherwise in double quotes.</summary>
    public static string Format(string text) =>
        Number().IsMatch(text) || (Word().IsMatch(text) && !IsKeyword(text)) ? text : Quoted(text);

    private static string Quoted(string text)
    {
        var quoted = new StringBuilder("\"", text.Length + 8);
        foreach (var c in text)
        {
            quoted.Append(
                c switch
                {
                    '"' => "\\\"",
                    '\\' => @"\\",
                    '\n' => "\\n",
                    '\t' => "\\t",
                    _ when char.IsControl(c)
                            || char.GetUnicodeCategory(c)
                                is UnicodeCategory.Format
                                    or UnicodeCategory.LineSeparator
                                    or UnicodeCategory.ParagraphSeparator => string.Create(
                        CultureInfo.InvariantCulture,
                        $"\\u{(int)c:x4}"
                    ),
                    _ => c.ToString(),
                }
            );
        }

        return quoted.Append('"').ToString();
    }

    // Matches a word that needs no quotes. A colon inside a word is safe in YAML 1.1 and 1.2, unless it could be read as the end
    // of a key.
    [GeneratedRegex(@"^(-{1,2}|\.{0,2}/)?[A-Za-z_][A-Za-z0-9_./@=+-]*(:[A-Za-z0-9_./@=+-]+)*\z", RegexOptions.CultureInvariant)]
    private static partial Regex Word();

    // Matches a number with an optional unit, such as 30s or 256MiB.
    [GeneratedRegex(@"^(0|[1-9][0-9]{0,14})([A-Za-z]{1,3})?\z", RegexOptions.CultureInvariant)]
    private static partial Regex Number();

    [GeneratedRegex(@"^(y|n|yes|no|on|off|true|false|null)\z", RegexOptions.CultureInvariant | RegexOptions.IgnoreCase)]
    private static partial Regex Keyword();
}

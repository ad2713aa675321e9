using System.Text.RegularExpressions;

namespace Pryvd.Model.Components;

/// <summary>
/// A volume that the engine mounts for a container, in fstab syntax: DEVICE PATH TYPE OPTIONS. As in fstab, a space within a
/// field is written <c>\040</c>.
/// </summary>
public static partial class ShareText
{
    private const int Options = 3;
    private const int OctalDigits = 3;

    /// <summary>File system types whose passwords may contain commas, which must be doubled.</summary>
    private static readonly string[] Windows = ["cifs", "smb3"];

    /// <summary>Escapes whitespace and backslashes in one field.</summary>
    public static string Escape(string word) => Separator().Replace(word, match => $"\\{Convert.ToString(match.Value[0], 8).PadLeft(OctalDigits, '0')}");

    /// <summary>Returns the unescaped device, path, type and, if present, options.</summary>
    public static IReadOnlyList<string> Words(string share) =>
        [.. share.Split(' ').Select(word => Escaped().Replace(word, match => $"{(char)Convert.ToInt32(match.Groups[1].Value, 8)}"))];

    /// <summary>
    /// Expands the variables in an entry. Values are escaped, so that they cannot add fields or split an option.
    /// </summary>
    /// <param name="fill">Expands the variables in a text.</param>
    public static string Filled(string share, Func<string, string> fill)
    {
        var words = share.Split(' ');
        return string.Join(' ', words.Select((word, at) => at == Options && Windows.Contains(words[2], StringComparer.Ordinal) ? string.Join(',', word.Split(',').Select(Option)) : Value(word)));

        string Value(string text) => Placeholders.Fill(text, name => Escape(fill($"${{{name}}}")));

        // A variable on its own may expand to several options. In compose files, the commas in passwords are already doubled.
        string Option(string text) => text.IndexOf('=', StringComparison.Ordinal) is >= 0 and var sign ? text[..sign] + SingleComma().Replace(Value(text[sign..]), ",,") : Value(text);
    }

    [GeneratedRegex(@"[ \t\r\n\\]", RegexOptions.CultureInvariant)]
    private static partial Regex Separator();

    [GeneratedRegex(@"\\([0-3][0-7]{2})", RegexOptions.CultureInvariant)]
    private static partial Regex Escaped();

    [GeneratedRegex("(?<!,),(?!,)", RegexOptions.CultureInvariant)]
    private static partial Regex SingleComma();
}

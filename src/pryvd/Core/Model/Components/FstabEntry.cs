using System.Text.RegularExpressions;

namespace Pryvd.Model.Components;

/// <summary>
/// A volume that the engine mounts for a container, in fstab syntax: DEVICE PATH TYPE OPTIONS. As in fstab, a space within a
/// field is written <c>\040</c>.
/// </summary>
public static partial class FstabEntry
{
    private const int OptionsIndex = 3;
    private const int OctalDigits = 3;

    /// <summary>File system types whose passwords may contain commas, which must be doubled.</summary>
    private static readonly string[] SmbTypes = ["cifs", "smb3"];

    private static readonly string[] NetworkTypes = [.. SmbTypes, "ceph", "glusterfs", "nfs", "nfs4"];

    /// <summary>Whether the entry mounts a disk or a folder of the node, which has other content on each machine.</summary>
    internal static bool IsOnNode(string share) =>
        ParseFields(share) is not [_, _, var type, ..] || !(type == "tmpfs" || NetworkTypes.Contains(type));

    /// <summary>Escapes whitespace and backslashes in one field.</summary>
    public static string Escape(string value) =>
        Separator().Replace(value, match => $"\\{Convert.ToString(match.Value[0], 8).PadLeft(OctalDigits, '0')}");

    /// <summary>Returns the unescaped device, path, type and, if present, options.</summary>
    public static IReadOnlyList<string> ParseFields(string share) =>
        [
            .. share
                .Split(' ')
                .Select(value => Escaped().Replace(value, match => $"{(char)Convert.ToInt32(match.Groups[1].Value, 8)}")),
        ];

    /// <summary>
    /// Expands the variables in an entry. Values are escaped, so that they cannot add fields or split an option.
    /// </summary>
    /// <param name="expand">Expands the variables in a text.</param>
    public static string Expand(string share, Func<string, string> expand)
    {
        var fields = share.Split(' ');
        return string.Join(
            ' ',
            fields.Select(
                (value, at) =>
                    at == OptionsIndex && SmbTypes.Contains(fields[2], StringComparer.Ordinal)
                        ? string.Join(',', value.Split(',').Select(Option))
                        : Value(value)
            )
        );

        string Value(string text) => Placeholders.Expand(text, name => Escape(expand($"${{{name}}}")));

        // Expands the variables in one mount option. A bare variable may expand to several options. In the value of NAME=VALUE,
        // single commas are escaped by doubling; already doubled ones, as in compose files, stay.
        string Option(string text) =>
            text.IndexOf('=', StringComparison.Ordinal) is >= 0 and var sign
                ? text[..sign] + SingleComma().Replace(Value(text[sign..]), ",,")
                : Value(text);
    }

    [GeneratedRegex(@"[ \t\r\n\\]", RegexOptions.CultureInvariant)]
    private static partial Regex Separator();

    [GeneratedRegex(@"\\([0-3][0-7]{2})", RegexOptions.CultureInvariant)]
    private static partial Regex Escaped();

    [GeneratedRegex("(?<!,),(?!,)", RegexOptions.CultureInvariant)]
    private static partial Regex SingleComma();
}

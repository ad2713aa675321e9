using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Pryvd.Specs.Yaml;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Pryvd.Cli.VarFiles;

/// <summary>
/// Interprets YAML scalars. YAML 1.1 and 1.2 parsers disagree about many unquoted values (01234, 1_000, 0o17, 1e3, no). A value
/// is therefore read as a number or boolean only if all parsers agree on it. A number must also keep its exact spelling when
/// converted to JSON. Everything else is a string.
/// </summary>
internal static partial class YamlScalar
{
    public const string TextTag = "tag:yaml.org,2002:str";

    public static bool IsNull(Scalar scalar) =>
        IsPlain(scalar) && scalar.Value is "" or "~" or "null" or "Null" or "NULL" && IsPlain(scalar);

    /// <summary>Returns false for infinity and NaN, which JSON cannot represent.</summary>
    public static bool TryRead(Scalar scalar, out JsonNode? value)
    {
        if (IsNull(scalar))
        {
            value = null;
        }
        else
        {
            value = IsPlain(scalar) ? ParsePlain(scalar.Value) : JsonValue.Create(scalar.Value);
        }

        return !(IsPlain(scalar) && Infinite().IsMatch(scalar.Value));
    }

    /// <summary>Returns whether every YAML parser reads the unquoted text as the same string.</summary>
    public static bool IsText(string text) => Word().IsMatch(text) && !YamlQuoting.IsKeyword(text);

    /// <summary>
    /// Formats a JSON number so that every YAML parser reads the same number. Some parsers read 1e3 as a string.
    /// </summary>
    public static string FormatNumber(string json)
    {
        var exponent = json.IndexOfAny(['e', 'E']);
        return exponent < 0
            ? json
            : $"{json[..exponent]}{(json.Contains('.', StringComparison.Ordinal) ? "" : ".0")}"
                + $"e{(char.IsAsciiDigit(json[exponent + 1]) ? "+" : "")}{json[(exponent + 1)..]}";
    }

    private static bool IsPlain(Scalar scalar) =>
        scalar.Style == ScalarStyle.Plain && (scalar.Tag.IsEmpty || scalar.Tag.Value == VarFile.SecretTag);

    private static JsonNode? ParsePlain(string text) =>
        text switch
        {
            "true" or "True" or "TRUE" => JsonValue.Create(true),
            "false" or "False" or "FALSE" => JsonValue.Create(false),
            _ when Number().IsMatch(text) => JsonNode.Parse(text.Replace(".e", ".0e", StringComparison.OrdinalIgnoreCase)),
            _ => JsonValue.Create(text),
        };

    [GeneratedRegex(@"^([-+]?\.(inf|Inf|INF)|\.(nan|NaN|NAN))\z", RegexOptions.CultureInvariant)]
    private static partial Regex Infinite();

    // Matches a number. In YAML 1.1, exponent notation requires a decimal point and a signed exponent; for example, js-yaml
    // writes 1.e+21.
    [GeneratedRegex(@"^-?(0|[1-9][0-9]*)(\.[0-9]+|\.[0-9]*[eE][-+][0-9]+)?\z", RegexOptions.CultureInvariant)]
    private static partial Regex Number();

    // Matches text that starts with a letter. Some YAML parsers read text that starts with a digit as a number, a time or a date.
    [GeneratedRegex(@"^[A-Za-z][A-Za-z0-9_./@-]*\z", RegexOptions.CultureInvariant)]
    private static partial Regex Word();
}

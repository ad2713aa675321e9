using System.Text.RegularExpressions;
using Pryvd.Model;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Finds secrets in commands and configuration: passwords in URLs, and the values of settings such as <c>--password=VALUE</c> and
/// <c>api_key: VALUE</c>. Ordinary prose does not match.
/// </summary>
internal static partial class SecretScanner
{
    private const string Name = @"(?<name>[A-Za-z][\w.-]{0,63})";

    // Pattern for a quoted or unquoted value. Values that were already replaced with a variable do not match.
    private const string Quoted = """(?:"(?<value>[^"\n\ue000]+)"|'(?<value>[^'\n\ue000]+)'|""";
    private const string Word = Quoted + @"(?<value>(?>[^\s""'`,;&|<>()\ue000]+))(?!\ue000))";

    /// <summary>Replaces the secrets in a text.</summary>
    /// <param name="replacement">Returns the replacement for a secret, given a suggested name and the value.</param>
    public static string Replace(string text, Func<string, string, string> replacement)
    {
        foreach (var pattern in (Regex[])[Line(), Assigned(), Option()])
        {
            text = pattern.Replace(text, match =>
                IsSecret(match.Groups["name"].Value, match.Groups["value"].Value)
                    ? With(match, match.Groups["name"].Value)
                    : match.Value
            );
        }

        return Address()
            .Replace(text, match =>
                Reference().IsMatch(match.Value)
                    ? match.Value
                    : replacement($"{match.Groups["name"].Value}_PASSWORD", match.Value)
            );

        string With(Match match, string name)
        {
            var value = match.Groups["value"];
            return match.Value[..(value.Index - match.Index)]
                + replacement(name, value.Value)
                + match.Value[(value.Index - match.Index + value.Length)..];
        }
    }

    /// <summary>Whether an argument is the secret value of the preceding option.</summary>
    public static bool IsSecretArgument(string option, string argument) =>
        argument.Length > 0 && option.StartsWith('-') && IsSecret(option.TrimStart('-'), argument);

    /// <summary>
    /// Whether a setting found in text is a secret. The name must end in a word such as PASSWORD or TOKEN, which excludes
    /// <c>password_encryption</c> and <c>partition-key</c>.
    /// </summary>
    private static bool IsSecret(string name, string value) =>
        SecretNames.LooksSecret(name) && SecretNameSuffix().IsMatch(name) && IsLiteral(value);

    /// <summary>Whether a value could be a secret, unlike a reference, a path or a switch.</summary>
    public static bool IsLiteral(string value) => !Reference().IsMatch(value) && !NonSecretValue().IsMatch(value);

    // Matches a setting on its own line, as in YAML, TOML, INI and Redis configuration files.
    [GeneratedRegex(
        @"^[ \t]*(?:- )?[""']?(?:"
            + Name
            + @"[""']?[ \t]*[:=][ \t]*|(?<name>requirepass|masterauth)[ \t]+)"
            + Quoted
            + @"(?<value>[^\s""'\ue000]+?)),?[ \t\r]*(?:[ \t][#;].*)?$",
        RegexOptions.CultureInvariant | RegexOptions.Multiline
    )]
    private static partial Regex Line();

    // Matches assignments of the forms NAME=VALUE, "name": "VALUE" and ['name'] = "VALUE".
    [GeneratedRegex(@"(?<![\w.])" + Name + @"(?:=|[""']\]?[ \t]*[:=]>?[ \t]*(?=[""']))" + Word, RegexOptions.CultureInvariant)]
    private static partial Regex Assigned();

    [GeneratedRegex(@"(?<=^|[\s""'])--?" + Name + @"[ \t]+" + Word, RegexOptions.CultureInvariant)]
    private static partial Regex Option();

    [GeneratedRegex(@"(?<=://[^/\s:@]*:)[^/\s@""'<>\ue000\ue001]+(?=@(?<name>[\w.-]*))", RegexOptions.CultureInvariant)]
    private static partial Regex Address();

    [GeneratedRegex(
        "(PASSWORD|PASSWD|PASSPHRASE|SECRET|REQUIREPASS|MASTERAUTH|TOKEN|(^|[_.-])(PASS|PW|PWD)"
            + "|(API|SECRET|ACCESS|PRIVATE|ENCRYPTION|SIGNING|MASTER|SHARED)[_.-]?KEY)$",
        RegexOptions.CultureInvariant | RegexOptions.IgnoreCase
    )]
    private static partial Regex SecretNameSuffix();

    // Matches a value that starts like a shell variable, a template variable or another placeholder.
    [GeneratedRegex("^[$%{<]", RegexOptions.CultureInvariant)]
    private static partial Regex Reference();

    // Matches values that are not secrets: Booleans, numbers, paths, command-line options and YAML syntax.
    [GeneratedRegex(
        @"^(?:[-\[(*&!|>~@].*|(?:/[\w.-]+)+/?|true|false|yes|no|on|off|none|null|nil|required|optional|string|[0-9]{1,5})$",
        RegexOptions.CultureInvariant | RegexOptions.IgnoreCase
    )]
    private static partial Regex NonSecretValue();
}

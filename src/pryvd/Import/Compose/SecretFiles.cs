using System.Text.RegularExpressions;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Decides which mounted files are stored as one secret. <see cref="SecretScanner"/> must understand a syntax to cut a value out of
/// it. Here a suspicion is enough, because a wrong one only hides the file's text from diffs.
/// </summary>
internal static partial class SecretFiles
{
    /// <param name="text">The content, in which the recognised secrets have been replaced.</param>
    public static bool MayHoldSecret(string path, string text) =>
        (FileName().IsMatch(path) && !ComposeInterpolator.HasVariable(text) && text.Length > 0)
        || RandomText().IsMatch(text)
        || NamedValue().Matches(text).Any(IsSetting);

    /// <summary>In prose, the word is in the middle of a line, and only a space separates it from the next word.</summary>
    private static bool IsSetting(Match match)
    {
        var value = match.Groups["value"].Value;
        var gap = match.Groups["gap"].Value;
        var isQuoted = gap[^1] is '"' or '\'';
        return (SecretScanner.IsLiteral(value) || (isQuoted && value.Length > 8 && value.Any(char.IsAsciiDigit)))
            && (match.Groups["first"].Success || !string.IsNullOrWhiteSpace(gap) || value.Any(char.IsAsciiDigit));
    }

    [GeneratedRegex(
        @"(?:passw(?:or)?ds?|pgpass|netrc|secrets?|credentials?|tokens?|keyfile|userlist|\.key|\.acl)(?:\.txt)?$",
        RegexOptions.CultureInvariant | RegexOptions.IgnoreCase
    )]
    private static partial Regex FileName();

    // Matches a password hash, a long hexadecimal key, or a long word that mixes digits with both cases.
    [GeneratedRegex(
        @"\$(?:2[aby]|[156y]|apr1|argon2i?d?)\$\S{16}|\b[0-9a-fA-F]{32}|\b(?=[A-Za-z]{0,23}[0-9])(?=[0-9a-z]{0,23}[A-Z])(?=[0-9A-Z]{0,23}[a-z])[A-Za-z0-9]{24}",
        RegexOptions.CultureInvariant
    )]
    private static partial Regex RandomText();

    // Matches a name that ends like that of a secret, any punctuation, and the next word. The directives of nginx are no passwords.
    [GeneratedRegex(
        @"(?<first>^[ \t]*[\w.-]{0,64}?)?(?:passw(?:or)?d|passphrase|secret|token|credentials?|salt|pwd|(?:bind|root|_)pw|identified by|bearer"
            + @"|(?<!proxy_?|cgi_|uwsgi_|grpc_|memcached_|by)pass|(?:api|app|auth|secret|access|private|encryption|signing|master|shared|upgrade|license)[_.-]?key(?:_base)?)"
            + @"(?<gap>(?>(?:[=:,(|]\s{1,80}(?=[""'])|:[ \t]*[|>]-?\s{1,80}|[ \t""'`\])=:,(>]|<<|value=|</\w+>\s*<(?:value|string)>){1,80}))(?<value>[^\s""'`;,<\ue000]+)",
        RegexOptions.CultureInvariant | RegexOptions.IgnoreCase | RegexOptions.Multiline
    )]
    private static partial Regex NamedValue();
}

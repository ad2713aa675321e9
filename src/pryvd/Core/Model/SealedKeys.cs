using System.Text.RegularExpressions;

namespace Pryvd.Model;

/// <summary>
/// Names the secrets that are encrypted only because of where their value stands: outside a compose file, or in a container's
/// environment. Unlike a recognised password, such a value may be an ordinary setting.
/// </summary>
internal static partial class SealedKeys
{
    public const string Prefix = "sealed.";

    /// <summary>The prefix for text that the compose file itself contains.</summary>
    public const string WrittenPrefix = Prefix + "compose.";

    public static bool Includes(string key) => key.StartsWith(Prefix, StringComparison.Ordinal);

    public static bool IsWritten(string key) => key.StartsWith(WrittenPrefix, StringComparison.Ordinal);

    /// <summary>Whether a stored secret could give access to something, so that two namespaces should not have the same one.</summary>
    public static bool MayGrantAccess(string key, string value) =>
        value.Trim().Length > 0 && (!Includes(key) || (!IsWritten(key) && !Setting().IsMatch(value.Trim())));

    /// <summary>Returns the name of the variable from which a secret came.</summary>
    public static string VariableOf(string key) => SecretNames.WithoutSuffix(Includes(key) ? key[Prefix.Length..] : key);

    // Matches a short text, a number with or without a unit, one word, a time zone, a locale or a path. The last two
    // alternatives match what stands before and after the password in a URL, which is compared separately.
    [GeneratedRegex(
        @"^(.{1,7}|-?[0-9.]{1,15}[A-Za-z]{0,3}|[A-Z]?[a-z]{1,12}|[A-Z]{1,12}|[A-Z][a-z]+(/[A-Z][A-Za-z_]{1,15}){1,2}"
            + @"|([a-z]{2}_[A-Z]{2}|C)\.(UTF-8|utf8)|\.{0,2}(/([a-z0-9._-]{1,24}|[A-Z][a-z]{1,15}))+/?"
            + @"|[a-z0-9+]+://[\w.-]*:|@[\w.:,-]+(/[\w.-]*)?)\z",
        RegexOptions.CultureInvariant
    )]
    private static partial Regex Setting();
}

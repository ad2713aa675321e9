using System.Text.RegularExpressions;

namespace Pryvd.Model;

/// <summary>Recognizes variable names that usually hold secrets.</summary>
public static partial class SecretNames
{
    public static bool LooksSecret(string name) => Secret().IsMatch(name) && !Harmless().IsMatch(name);

    /// <summary>
    /// Returns the command to suggest for setting a missing variable. If the key looks like a password, the command stores the
    /// value as a secret and reads it from a file, so that it stays out of the shell history.
    /// </summary>
    public static string CommandFor(string key) =>
        LooksSecret(key) ? $"pryvd var set --secret {key}=@FILE" : $"pryvd var set {key}=VALUE";

    /// <summary>Removes the number by which the keys of a secret's values differ.</summary>
    internal static string WithoutSuffix(string key) => Suffix().Replace(key, "");

    [GeneratedRegex("_[0-9]+$", RegexOptions.CultureInvariant)]
    private static partial Regex Suffix();

    [GeneratedRegex(
        "PASSWORD|PASSWD|PASSPHRASE|REQUIREPASS|MASTERAUTH|SECRET|CREDENTIAL|PRIVATE_?KEY|API_?KEY|(^|[_.-])(PASS|TOKEN|PW)$|[_.-](KEY|PWD)$",
        RegexOptions.CultureInvariant | RegexOptions.IgnoreCase
    )]
    private static partial Regex Secret();

    // Matches names that describe a secret without containing it, such as the path of its file.
    [GeneratedRegex(
        "PUBLIC|[_.-](FILE|PATH|DIR|ID|NAME|USER|URL|TTL|LENGTH|ENABLED|TIMEOUT|EXPIR[A-Z]*)$",
        RegexOptions.CultureInvariant | RegexOptions.IgnoreCase
    )]
    private static partial Regex Harmless();
}

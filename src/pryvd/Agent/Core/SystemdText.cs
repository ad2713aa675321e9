using System.Text.RegularExpressions;

namespace Pryvd.Agent.Core;

/// <summary>Escapes text that is inserted into a setting of a systemd unit.</summary>
internal static partial class SystemdText
{
    /// <summary>
    /// Escapes specifiers such as %h, and variables in command lines, so that systemd does not expand them. A percentage such as
    /// MemoryHigh=80% is not escaped, because such settings do not support specifiers.
    /// </summary>
    public static string Escape(string key, string text)
    {
        var escaped = Percentage().IsMatch(text) ? text : text.Replace("%", "%%", StringComparison.Ordinal);
        return key.StartsWith("Exec", StringComparison.Ordinal) ? escaped.Replace("$", "$$", StringComparison.Ordinal) : escaped;
    }

    [GeneratedRegex(@"^[0-9.]+%\z", RegexOptions.CultureInvariant)]
    private static partial Regex Percentage();
}

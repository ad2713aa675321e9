using System.Text.RegularExpressions;

namespace Pryvd.Agent.Core;

/// <summary>Escapes text that is inserted into a setting of a systemd unit.</summary>
internal static partial class SystemdText
{
    /// <summary>
    /// Escapes specifiers such as %h, so that systemd does not expand them. A percentage such as MemoryHigh=80% is not escaped,
    /// because such settings do not support specifiers. In a command line, the text also stays within one argument.
    /// </summary>
    public static string Escape(string key, string text)
    {
        var escaped = Percentage().IsMatch(text) ? text : text.Replace("%", "%%", StringComparison.Ordinal);
        var isCommandLine = key.StartsWith("Exec", StringComparison.Ordinal) && key != "ExecPaths";
        return isCommandLine ? string.Concat(escaped.Select(InCommandLine)) : escaped;
    }

    /// <summary>systemd decodes hexadecimal escapes both inside and outside quotes.</summary>
    private static string InCommandLine(char letter) =>
        letter switch
        {
            '$' => "$$",
            ' ' or '\t' or '"' or '\'' or '\\' or ';' => $@"\x{(int)letter:x2}",
            _ => $"{letter}",
        };

    [GeneratedRegex(@"^[0-9.]+%\z", RegexOptions.CultureInvariant)]
    private static partial Regex Percentage();
}

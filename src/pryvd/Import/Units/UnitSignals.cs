using System.Text.RegularExpressions;
using Pryvd.Model.Components;

namespace Pryvd.Specs.Units;

/// <summary>Parses the stop signals of units.</summary>
internal static partial class UnitSignals
{
    private static readonly Dictionary<string, string> Numbers = new()
    {
        ["1"] = "HUP",
        ["2"] = "INT",
        ["3"] = "QUIT",
        ["9"] = "KILL",
        ["10"] = "USR1",
        ["12"] = "USR2",
        ["15"] = "TERM",
        ["28"] = "WINCH",
    };

    /// <summary>Converts a signal number, or a name with or without the SIG prefix, to a name such as SIGTERM.</summary>
    public static string Name(string text) =>
        text.StartsWith("SIG", StringComparison.Ordinal) ? text : $"SIG{Numbers.GetValueOrDefault(text, text)}";

    /// <summary>
    /// Whether a command does nothing but send a signal to the main process. The signal must be valid as a component's stop
    /// signal.
    /// </summary>
    /// <param name="signal">The signal that the command sends; null for the default signal.</param>
    public static bool IsKill(string command, out string? signal)
    {
        var kill = Kill().Match(command);
        signal = kill.Groups[1].Success ? Name(kill.Groups[1].Value) : null;
        return kill.Success && (signal is null || SpecRules.IsStopSignal(signal));
    }

    [GeneratedRegex(
        @"^-?(?:/usr)?(?:/bin/)?kill(?:\s+(?:-s\s*|--signal[ =]|-)(\w+))?\s+\$\{?MAINPID\}?\z",
        RegexOptions.CultureInvariant
    )]
    private static partial Regex Kill();
}

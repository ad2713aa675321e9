using System.Text.RegularExpressions;

namespace Pryvd.Specs.Units;

/// <summary>Quotes an argument so that a shell takes it literally.</summary>
internal static partial class ShellQuote
{
    public static string Quote(string argument) =>
        Plain().IsMatch(argument) ? argument : $"'{argument.Replace("'", "'\\''", StringComparison.Ordinal)}'";

    [GeneratedRegex(@"^[A-Za-z0-9_@%+=:,./-]+\z", RegexOptions.CultureInvariant)]
    private static partial Regex Plain();
}

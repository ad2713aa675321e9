using System.Text;
using System.Text.RegularExpressions;
using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

/// <summary>A command that a unit runs, from a line such as <c>ExecStart=-/usr/bin/app --port ${PORT} $OPTIONS</c>.</summary>
/// <param name="Arguments">The program and its arguments, with variables not yet expanded.</param>
/// <param name="MayFail">Whether the unit ignores a failure of the command.</param>
/// <param name="IsPrivileged">Whether the command runs as root regardless of the unit's user.</param>
/// <param name="HasVariables">Whether systemd expands environment variables in the command.</param>
internal sealed partial record ExecCommand(IReadOnlyList<string> Arguments, bool MayFail, bool IsPrivileged, bool HasVariables)
{
    private const string Prefixes = "@-:+!|";

    // The character that starts a variable placeholder.
    private static readonly string Open = ComposeInterpolator.Variable("")[..1];

    public static IEnumerable<ExecCommand> Parse(UnitSettings unit, UnitSetting setting)
    {
        if (UnitTokenizer.Commands(setting.Value) is not { } commands)
        {
            unit.NoteUnclosedQuote(setting);
            return [];
        }

        return [.. commands.Select(arguments => Create(unit, setting, arguments))];
    }

    private static ExecCommand Create(UnitSettings unit, UnitSetting setting, IReadOnlyList<string> arguments)
    {
        var flags = arguments[0].TakeWhile(c => Prefixes.Contains(c, StringComparison.Ordinal)).ToHashSet();
        var program = unit.Expand(setting, arguments[0].TrimStart([.. Prefixes]));
        var hasName = flags.Contains('@') && arguments.Count > 1;
        if (hasName && unit.Expand(setting, arguments[1]) is var name && name != program && name != Paths.FileName(program))
        {
            unit.AddNote(
                setting,
                $"systemd started the program under the name '{Model.Clip.To(name, 64)}'; pryvd uses its path as the name"
            );
        }

        return new ExecCommand(
            [program, .. arguments.Skip(hasName ? 2 : 1).Select(argument => unit.Expand(setting, argument))],
            flags.Contains('-'),
            flags.Overlaps("+!"),
            !flags.Contains(':')
        );
    }

    /// <summary>
    /// Returns the arguments for a component's command. A variable inside a longer argument is not expanded here; pryvd
    /// substitutes it later.
    /// </summary>
    public IReadOnlyList<string> ToArguments(UnitVariables variables) =>
        HasVariables ? [Arguments[0], .. Arguments.Skip(1).SelectMany(argument => Expand(argument, variables))] : Arguments;

    /// <summary>Returns the command line for a shell, which expands the variables itself.</summary>
    public string ToShell(UnitVariables variables) =>
        string.Join(
            ' ',
            HasVariables
                ? [ShellQuote.Quote(Arguments[0]), .. Arguments.Skip(1).SelectMany(argument => Quoted(argument, variables))]
                : Arguments.Select(Quoted)
        );

    /// <summary>Returns the command as one line of a shell script. The script is expected to exit when a command fails.</summary>
    public string ToScriptStep(UnitVariables variables) => ToShell(variables) + (MayFail ? " || :" : "");

    /// <summary>
    /// Expands the variables in an argument. If the whole argument is one variable, its value is split into zero or more
    /// arguments.
    /// </summary>
    private static IEnumerable<string> Expand(string argument, UnitVariables variables) =>
        IsStandaloneVariable(argument)
            ? variables.ExpandToArguments(argument[1..])
            : [BracedVariable().Replace(argument, match => match.Value == "$$" ? "$" : variables.Expand(match.Groups[1].Value))];

    /// <summary>
    /// Quotes an argument for a shell. Secrets are written as variable references, so that their values do not appear in the
    /// script.
    /// </summary>
    private static IEnumerable<string> Quoted(string argument, UnitVariables variables) =>
        IsStandaloneVariable(argument) && variables.HasSecret(argument[1..])
            ? [argument]
            : Expand(argument, variables).Select(Quoted);

    private static string Quoted(string argument)
    {
        if (!argument.Contains(Open, StringComparison.Ordinal))
        {
            return ShellQuote.Quote(argument);
        }

        var line = new StringBuilder();
        var at = 0;
        foreach (Match variable in Placeholder().Matches(argument))
        {
            line.Append(variable.Index > at ? ShellQuote.Quote(argument[at..variable.Index]) : "")
                .Append($"\"${{{variable.Value[1..^1]}}}\"");
            at = variable.Index + variable.Length;
        }

        return line.Append(at < argument.Length ? ShellQuote.Quote(argument[at..]) : "").ToString();
    }

    /// <summary>
    /// Whether the argument is a standalone $NAME. A lone dollar sign counts too, because systemd also removes it.
    /// </summary>
    private static bool IsStandaloneVariable(string argument) => argument is "$" or ['$', not ('{' or '$'), ..];

    [GeneratedRegex(@"\$\$|\$\{([^:}]*)\}", RegexOptions.CultureInvariant)]
    private static partial Regex BracedVariable();

    [GeneratedRegex("\ue000[^\ue001]*\ue001", RegexOptions.CultureInvariant)]
    private static partial Regex Placeholder();
}

using System.Text;
using System.Text.RegularExpressions;
using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

/// <summary>A command that a unit runs, from a line such as <c>ExecStart=-/usr/bin/app --port ${PORT} $OPTIONS</c>.</summary>
/// <param name="Words">The program and its arguments, with variables not yet expanded.</param>
/// <param name="MayFail">Whether the unit ignores a failure of the command.</param>
/// <param name="IsPrivileged">Whether the command runs as root regardless of the unit's user.</param>
/// <param name="HasVariables">Whether systemd expands environment variables in the command.</param>
internal sealed partial record UnitProgram(IReadOnlyList<string> Words, bool MayFail, bool IsPrivileged, bool HasVariables)
{
    private const string Prefixes = "@-:+!|";

    // The character that starts a variable placeholder.
    private static readonly string Open = Texts.Variable("")[..1];

    public static IEnumerable<UnitProgram> Of(UnitSettings unit, UnitSetting setting)
    {
        if (UnitWords.Commands(setting.Value) is not { } commands)
        {
            unit.NoteOpenQuote(setting);
            return [];
        }

        return [.. commands.Select(words => One(unit, setting, words))];
    }

    private static UnitProgram One(UnitSettings unit, UnitSetting setting, IReadOnlyList<string> words)
    {
        var marks = words[0].TakeWhile(c => Prefixes.Contains(c, StringComparison.Ordinal)).ToHashSet();
        var program = unit.Filled(setting, words[0].TrimStart([.. Prefixes]));
        var hasName = marks.Contains('@') && words.Count > 1;
        if (hasName && unit.Filled(setting, words[1]) is var name && name != program && name != Paths.Last(program))
        {
            unit.Note(setting, $"systemd started the program under the name '{Model.Clip.To(name, 64)}'; pryvd uses its path as the name");
        }

        return new UnitProgram([program, .. words.Skip(hasName ? 2 : 1).Select(word => unit.Filled(setting, word))], marks.Contains('-'), marks.Overlaps("+!"), !marks.Contains(':'));
    }

    /// <summary>
    /// Returns the arguments for a component. A variable within an argument stays a variable, which the cluster substitutes.
    /// </summary>
    public IReadOnlyList<string> Plain(UnitVariables variables) => HasVariables ? [Words[0], .. Words.Skip(1).SelectMany(word => Filled(word, variables))] : Words;

    /// <summary>Returns the command line for a shell, which expands the variables itself.</summary>
    public string Shell(UnitVariables variables) => string.Join(' ', HasVariables ? [ShellQuote.Of(Words[0]), .. Words.Skip(1).SelectMany(word => Quoted(word, variables))] : Words.Select(Quoted));

    /// <summary>Returns the command as one line of a script that exits at the first failure.</summary>
    public string Step(UnitVariables variables) => Shell(variables) + (MayFail ? " || :" : "");

    /// <summary>Expands an argument. A standalone variable is split into zero or more arguments.</summary>
    private static IEnumerable<string> Filled(string word, UnitVariables variables) =>
        IsAlone(word) ? variables.WordsOf(word[1..]) : [Named().Replace(word, match => match.Value == "$$" ? "$" : variables.Of(match.Groups[1].Value))];

    /// <summary>Quotes an argument for a shell. Secrets stay variables, so that they do not become part of the script.</summary>
    private static IEnumerable<string> Quoted(string word, UnitVariables variables) =>
        IsAlone(word) && variables.HasSecret(word[1..]) ? [word] : Filled(word, variables).Select(Quoted);

    private static string Quoted(string word)
    {
        if (!word.Contains(Open, StringComparison.Ordinal))
        {
            return ShellQuote.Of(word);
        }

        var line = new StringBuilder();
        var at = 0;
        foreach (Match variable in Marked().Matches(word))
        {
            line.Append(variable.Index > at ? ShellQuote.Of(word[at..variable.Index]) : "").Append($"\"${{{variable.Value[1..^1]}}}\"");
            at = variable.Index + variable.Length;
        }

        return line.Append(at < word.Length ? ShellQuote.Of(word[at..]) : "").ToString();
    }

    /// <summary>
    /// Whether the argument is a standalone $NAME. A lone dollar sign counts too, because systemd also removes it.
    /// </summary>
    private static bool IsAlone(string word) => word is "$" or ['$', not ('{' or '$'), ..];

    [GeneratedRegex(@"\$\$|\$\{([^:}]*)\}", RegexOptions.CultureInvariant)]
    private static partial Regex Named();

    [GeneratedRegex("\ue000[^\ue001]*\ue001", RegexOptions.CultureInvariant)]
    private static partial Regex Marked();
}

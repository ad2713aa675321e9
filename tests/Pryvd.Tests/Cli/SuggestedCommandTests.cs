using System.Text.RegularExpressions;
using Pryvd.Model.Alerts;
using Pryvd.Model.Messages;
using Pryvd.Tests.House;

namespace Pryvd.Tests.Cli;

/// <summary>Every command that a message recommends must parse, with the options that the message adds.</summary>
public sealed partial class SuggestedCommandTests
{
    /// <summary>Stands for any value that a message fills in.</summary>
    private const string Value = "1";

    private static readonly Dictionary<string, Suggestion> Suggestions = typeof(Suggestion)
        .GetFields()
        .ToDictionary(field => field.Name, field => (Suggestion)field.GetValue(null)!);

    private static readonly HashSet<string> Groups =
    [
        .. Tree.Root().Subcommands.Where(command => command.Subcommands.Count > 0).Select(command => command.Name),
    ];

    [Fact]
    public void Every_suggested_command_parses()
    {
        var commands = (
            from file in Directory.EnumerateFiles($"{Repository.Root}/src/pryvd", "*.cs", SearchOption.AllDirectories)
            where !file.Contains("/obj/", StringComparison.Ordinal) && !file.Contains("/Legacy", StringComparison.Ordinal)
            from command in CommandsIn(File.ReadAllText(file))
            select (Place: Path.GetFileName(file), Text: command)
        )
            .Concat(Suggestions.Select(item => (Place: item.Key, Text: $"pryvd {item.Value.Verb.Split(" --")[0]}")))
            .Concat(AlertCode.All.Select(code => (Place: code.Name, Text: Hole().Replace(code.Command, Value))))
            .DistinctBy(command => command.Text)
            .ToList();

        var errors = commands.SelectMany(command => ErrorsOf(command.Place, command.Text)).ToList();

        Assert.True(commands.Count > 200, $"only {commands.Count} were found");
        Assert.True(errors.Count == 0, string.Join('\n', errors));
    }

    [Theory]
    [InlineData("""$"run '{Suggestion.Move.For($"{a}/{b}")} " + $"--too {node}' now" """, "has no option '--too'")]
    [InlineData("""Fail("see 'pryvd node lst'");""", "has no command 'lst'")]
    public void A_wrong_command_is_found(string source, string expected) =>
        Assert.Contains(expected, Assert.Single(ErrorsOf("", Assert.Single(CommandsIn(source)))), StringComparison.Ordinal);

    private static IEnumerable<string> CommandsIn(string source)
    {
        var text = Joint().Replace(Comment().Replace(source, ""), "");
        return from quoted in Quoted().Matches(text)
            let command = Typed().Replace(quoted.Groups[1].Value, typed => Suggestions[typed.Groups[1].Value].For(Value))
            select Hole().Replace(OptionalOptions().Replace(command, ""), Value);
    }

    /// <summary>A message may name a group of commands or an option, fill in the verb itself, or leave a value to the reader, as in --at TIME.</summary>
    private static IEnumerable<string> ErrorsOf(string place, string command) =>
        from words in WrittenCommands.In(command)
        where words[0] != Value && !(Groups.Contains(words[0]) && words is [_] or [_, Value, ..])
        let error = WrittenCommandTests.FindError(place, words)
        where
            error is not null
            && !InvalidPlaceholder().IsMatch(error)
            && !(words[^1].StartsWith('-') && Incomplete().IsMatch(error))
        select error;

    [GeneratedRegex(@"^\s*//.*$", RegexOptions.Multiline)]
    private static partial Regex Comment();

    [GeneratedRegex(
        """
            "\s*\+\s*\$?"
            """
    )]
    private static partial Regex Joint();

    [GeneratedRegex("""'((?:pryvd |(?=\{Suggestion\.))(?:\{(?:[^{}]|\{[^{}]*\})*\}|[^'"{\n])+)'""")]
    private static partial Regex Quoted();

    [GeneratedRegex(@"\{Suggestion\.(\w+)\.For\((?:[^{}]|\{[^{}]*\})*\}")]
    private static partial Regex Typed();

    [GeneratedRegex(@"\{(?:[^{}]|\{[^{}]*\})*\}")]
    private static partial Regex Hole();

    [GeneratedRegex(@"\{[\w.]+\}(?=--)")]
    private static partial Regex OptionalOptions();

    [GeneratedRegex("' needs [A-Z]|Required argument missing")]
    private static partial Regex Incomplete();

    [GeneratedRegex("'(1|[A-Z]+)' is not")]
    private static partial Regex InvalidPlaceholder();
}

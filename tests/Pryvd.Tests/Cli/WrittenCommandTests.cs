using System.CommandLine;
using Pryvd.Cli.Parsing;
using Pryvd.Tests.House;

namespace Pryvd.Tests.Cli;

/// <summary>Every command in the documentation, the examples and the help pages must parse.</summary>
public sealed class WrittenCommandTests
{
    private static readonly HashSet<string> _paths = [.. Tree.Paths()];

    private static readonly ParserConfiguration _parser = new() { ResponseFileTokenReplacer = null };

    [Fact]
    public void Every_command_in_the_documentation_and_the_examples_is_valid()
    {
        var commands = WrittenCommands.All().ToList();
        Assert.True(commands.Count > 200, $"only {commands.Count} were found");
        var errors = commands.Select(command => FindError(command.Place, command.Words)).OfType<string>().ToList();
        Assert.True(errors.Count == 0, string.Join('\n', errors));
    }

    [Fact]
    public void Every_example_of_a_help_page_is_valid() =>
        Assert.Equal(
            "",
            string.Join(
                '\n',
                Tree.Verbs()
                    .SelectMany(verb => verb.Examples)
                    .SelectMany(example => WrittenCommands.In(example))
                    .Select(arguments => FindError("help", arguments))
                    .OfType<string>()
            )
        );

    [Fact]
    public void Example_files_named_in_commands_exist() =>
        Assert.All(
            WrittenCommands
                .All()
                .SelectMany(command =>
                    command
                        .Words.Where(word => word.StartsWith("examples/", StringComparison.Ordinal))
                        .Select(file => (command.Place, File: file))
                ),
            named => Assert.True(File.Exists(Path.Combine(Repository.Root, named.File)), $"{named.Place} names {named.File}")
        );

    [Theory]
    [InlineData("Run 'pryvd status' there", "status")]
    [InlineData("A pryvd cluster", null)]
    [InlineData("#   pryvd var set a='b c' d=\"$(pryvd var get d)\" > out  # why", "var|set|a=b c|d=FILLED")]
    [InlineData("`pryvd component switchover store/0 [--to n2]` changes roles", "component|switchover|store/0|--to|n2")]
    public void A_command_is_split_as_a_shell_would_split_it(string line, string? arguments) =>
        Assert.Equal(arguments, WrittenCommands.In(line).Select(found => string.Join('|', found)).FirstOrDefault());

    /// <summary>Prose may mention a command without its arguments.</summary>
    internal static string? FindError(string location, string[] arguments) =>
        _paths.Contains(string.Join(' ', arguments)) ? null : FindUsageError(location, arguments);

    internal static string? FindUsageError(string location, string[] arguments)
    {
        var line = Synonyms.Translate(arguments);
        return UsageError.In(Tree.Root().Parse(line, _parser), line) is { } error
            ? $"{location}: pryvd {string.Join(' ', arguments)}: {error.Message}"
            : null;
    }
}

using System.CommandLine;

namespace Pryvd.Cli.Completion;

/// <summary>
/// The subcommands and options of each command, extracted from the command tree. They are embedded in the completion scripts, so
/// that completion runs pryvd only to fetch names from the cluster.
/// </summary>
internal sealed record CompletionModel(IReadOnlyList<CompletionModel.CommandScope> Scopes)
{
    /// <summary>A command's path ("" for the root, "var set"), subcommands and options.</summary>
    /// <param name="Takes">
    /// The kind of value that each argument takes (<see cref="NameKinds"/>). The last entry also applies to all further
    /// arguments.
    /// </param>
    public sealed record CommandScope(
        string Path,
        IReadOnlyList<Word> Commands,
        IReadOnlyList<Word> Options,
        IReadOnlyList<string> Takes
    );

    /// <summary>A subcommand or option, its description, and its allowed values if they are a fixed set.</summary>
    /// <param name="Names">The kind of the option's value (<see cref="NameKinds"/>), or null if it takes no value.</param>
    public sealed record Word(string Text, string Description, string? Names, IReadOnlyList<string> Values);

    public static CompletionModel Create(RootCommand root)
    {
        var globalOptions = root.Options.Where(option => option.Recursive).SelectMany(option => FromOption(option, "")).ToList();
        var scopes = new List<CommandScope>();
        Visit(root, "", globalOptions, scopes);
        return new CompletionModel(scopes);
    }

    private static void Visit(Command command, string path, List<Word> globalOptions, List<CommandScope> scopes)
    {
        var subcommands = command.Subcommands.Where(verb => !verb.Hidden).ToList();
        var own = command is RootCommand ? [] : command.Options.SelectMany(option => FromOption(option, path));
        scopes.Add(
            new CommandScope(
                path,
                [.. subcommands.Select(FromCommand), .. Values(command)],
                [.. own, .. globalOptions],
                Takes(command, path)
            )
        );
        foreach (var verb in subcommands)
        {
            Visit(verb, path == "" ? verb.Name : $"{path} {verb.Name}", globalOptions, scopes);
        }
    }

    private static Word FromCommand(Command command) => new(command.Name, command.Description ?? "", null, []);

    private static IEnumerable<Word> Values(Command command) =>
        command
            .Arguments.SelectMany(argument => argument.GetCompletions(System.CommandLine.Completions.CompletionContext.Empty))
            .Select(value => new Word(value.Label, "", null, []));

    private static List<string> Takes(Command command, string path)
    {
        var kinds = command.Arguments.Select(argument => NameKinds.Classify(path, "", argument.Name)).ToList();
        return command.Arguments.LastOrDefault()?.Arity.MaximumNumberOfValues > 1 ? kinds : [.. kinds, NameKinds.None];
    }

    /// <summary>
    /// Includes the aliases of an option that takes a value, so that the script does not mistake the value for a subcommand.
    /// </summary>
    private static IEnumerable<Word> FromOption(Option option, string path)
    {
        var takesValue = option.ValueType != typeof(bool) && option.Arity.MaximumNumberOfValues > 0;
        string[] values = takesValue
            ? [.. option.GetCompletions(System.CommandLine.Completions.CompletionContext.Empty).Select(value => value.Label)]
            : [];
        var names = takesValue ? NameKinds.Classify(path, option.Name, option.HelpName) : null;
        return (takesValue ? option.Aliases : [])
            .Prepend(option.Name)
            .Select(name => new Word(name, option.Description ?? "", names, values));
    }
}

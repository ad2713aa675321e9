using System.CommandLine;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using Pryvd.Model;

namespace Pryvd.Cli.Parsing;

/// <summary>Finds the error in a command line and suggests the closest valid alternative.</summary>
internal static class UsageError
{
    private const int MaxWord = 40;
    private const int MaxMessage = 300;

    public static CliException? In(ParseResult parsed, IReadOnlyList<string> args)
    {
        if (parsed.CommandResult.Command is Verb { IsLinuxOnly: true })
        {
            return CliException.Failed(
                $"'{PathOf(parsed)}' needs Linux; this build is only the client.",
                "run the command on a node, or connect to one from here: 'pryvd context add --help'"
            );
        }

        var isError = parsed.Action is ParseErrorAction;
        var isHelp = parsed.Action is HelpWithExamples;
        if ((isHelp ? UnknownCommand(parsed) : UnknownWord(parsed, args)) is { } word)
        {
            return Unknown(parsed, word);
        }

        return isError ? CliException.Usage(Message(parsed), SeeHelp(parsed)) : null;
    }

    /// <summary>
    /// Detects --help after an unknown command. Without this check, the parser would print the help of the parent command instead
    /// of an error.
    /// </summary>
    private static string? UnknownCommand(ParseResult parsed) =>
        parsed.CommandResult.Command.Subcommands.Count > 0
            ? parsed.UnmatchedTokens.FirstOrDefault(token => !token.StartsWith('-'))
            : null;

    // Returns the first unrecognized argument, including an unknown option that the parser accepted as a positional argument.
    // Such an option is almost always a typo.
    private static string? UnknownWord(ParseResult parsed, IReadOnlyList<string> args)
    {
        // The parser assigns the words in order, so those after '--' come last.
        var literal = args.SkipWhile(arg => arg != "--").Skip(1).Count();
        return parsed
            .CommandResult.Children.OfType<ArgumentResult>()
            .SelectMany(argument => argument.Tokens)
            .Select(token => token.Value)
            .SkipLast(literal)
            .FirstOrDefault(value => value.Length > 1 && value[0] == '-' && args.Contains(value))
            ?? parsed.UnmatchedTokens.FirstOrDefault();
    }

    private static CliException Unknown(ParseResult parsed, string word)
    {
        // Omit the text after '=' from the error message, because the value of a mistyped option may be a secret.
        var shown = word.StartsWith('-') ? word.Split('=')[0] : word;
        shown = Clipped(shown, MaxWord);
        var positionalKind = parsed.CommandResult.Command.Subcommands.Count > 0 ? "command" : "argument";
        var kind = word.StartsWith('-') ? "option" : positionalKind;
        var known = Candidates(parsed.CommandResult.Command, word.StartsWith('-')).ToList();
        if (ComposeArguments.Instead(PathOf(parsed), shown) is { } advice)
        {
            return CliException.Usage($"'{PathOf(parsed)}' has no {kind} '{shown}'.", advice);
        }

        return kind == "command" && Synonyms.Instead(word) is { } instead
            ? CliException.Usage($"'{PathOf(parsed)}' has no command '{shown}'.", instead)
            : CliException.Usage(
                $"'{PathOf(parsed)}' has no {kind} '{shown}'.{Suggestion(shown, known)}",
                kind == "argument" ? SeeExample(parsed) : SeeHelp(parsed)
            );
    }

    private static string Suggestion(string word, List<string> known) =>
        known.Find(candidate => candidate.StartsWith(word, StringComparison.Ordinal)) switch
        {
            { } longer when word.Trim('-') != "" => $" Did you mean '{longer}'?",
            _ => known.Count == 0 ? "" : SpellingSuggestion.Hint(word, known),
        };

    private static string Message(ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        var isIncomplete = command.Subcommands.Count > 0 && command.Action is null;
        var missing = command.Arguments.FirstOrDefault(argument =>
            argument.Arity.MinimumNumberOfValues > (parsed.GetResult(argument)?.Tokens.Count ?? 0)
        );
        if (isIncomplete)
        {
            return $"'{PathOf(parsed)}' needs one of {string.Join(", ", command.Subcommands.Select(verb => verb.Name))}.";
        }

        if (missing is not null)
        {
            return $"'{PathOf(parsed)}' needs {missing.Name}: {missing.Description}.";
        }

        return NumberError(parsed)
            ?? Clipped(parsed.Errors.Count > 0 ? parsed.Errors[0].Message : "The command line is invalid.");
    }

    /// <summary>Replaces the parser's message about an invalid integer, which would name a .NET type.</summary>
    private static string? NumberError(ParseResult parsed)
    {
        if (
            parsed.Errors is not [{ SymbolResult: { Tokens.Count: > 0 } result, Message: var message }, ..]
            || !message.Contains("System.Int", StringComparison.Ordinal)
        )
        {
            return null;
        }

        var name = (result as OptionResult ?? result.Parent as OptionResult)?.Option.Name
            ?? (result as ArgumentResult)?.Argument.Name;
        return $"{name} must be a whole number, not '{Clipped(result.Tokens[0].Value, MaxWord)}'.";
    }

    private static IEnumerable<string> Candidates(Command command, bool options)
    {
        var own = options
            ? command.Options.Select(option => option.Name)
            : command.Subcommands.Where(verb => !verb.Hidden).Select(verb => verb.Name);
        var parents = options ? command.Parents.OfType<Command>().SelectMany(parent => Candidates(parent, options)) : [];
        return own.Concat(parents);
    }

    private static string SeeExample(ParseResult parsed) =>
        parsed.CommandResult.Command is Verb { Examples: [var example, ..] }
            ? $"for example: '{example}'; {SeeHelp(parsed)}"
            : SeeHelp(parsed);

    public static string SeeHelp(ParseResult parsed) => $"see '{PathOf(parsed)} --help'";

    private static string PathOf(ParseResult parsed)
    {
        var names = new Stack<string>();
        for (SymbolResult? at = parsed.CommandResult; at is CommandResult command; at = at.Parent)
        {
            names.Push(command.Command is RootCommand ? "pryvd" : command.Command.Name);
        }

        return string.Join(' ', names);
    }

    private static string Clipped(string text, int maxLength = MaxMessage) =>
        text.Length <= maxLength ? text : text[..maxLength] + "…";
}

using System.CommandLine;
using System.CommandLine.Parsing;
using Pryvd.Model;

namespace Pryvd.Cli.Parsing;

/// <summary>Creates options that several commands share. Each call returns a new option object.</summary>
internal static class Flags
{
    public static Option<bool> Stale() =>
        new("--stale") { Description = "Read this node's local state, without a leader; the output shows the age of the data" };

    public static Option<bool> Yes() => new("--yes", "-y") { Description = "Do not ask for confirmation" };

    public static Option<bool> Reveal() => new("--reveal") { Description = "Show secrets instead of ***" };

    public static Option<string> Scope() =>
        Scope("--scope", "cluster, group/G, node/N, namespace/S or component/C [default: cluster]");

    public static Option<string> Scope(string name, string description)
    {
        var option = new Option<string>(name) { Description = description, HelpName = "SCOPE" };
        option.Validators.Add(result => Check(result, ScopeText.Validate));
        return option;
    }

    public static Option<long?> IfVersion() =>
        new("--if-version")
        {
            Description = "Only if the variable has this version; 0 means that it must not exist",
            HelpName = "V",
            Validators = { result => Check(result, ValidateVersion) },
        };

    public static Option<string> Group() =>
        new("--group") { Description = "The node's group, stored permanently", HelpName = "G" };

    public static Option<string[]> Vars() =>
        new("--var")
        {
            Description = "KEY=VALUE, stored permanently in scope node/NAME; may be repeated",
            HelpName = "KEY=VALUE",
            Arity = ArgumentArity.ZeroOrMore,
            Validators = { result => CheckPairs(result) },
        };

    public static Option<string[]> Tags() =>
        new("--tag")
        {
            Description = "KEY=VALUE; may be repeated",
            HelpName = "KEY=VALUE",
            Arity = ArgumentArity.ZeroOrMore,
            Validators = { result => CheckPairs(result) },
        };

    public static Option<string> OneOf(string name, string description, params string[] choices)
    {
        var option = new Option<string>(name) { Description = description, HelpName = string.Join('|', choices) };
        option.CompletionSources.Add(choices);
        option.Validators.Add(result => Check(result, text => NotOneOf(name, text, choices)));
        return option;
    }

    public static string? NotOneOf(string name, string text, string[] choices) =>
        choices.Contains(text)
            ? null
            : $"'{text}' is not valid for {name}; it takes {string.Join(", ", choices[..^1])} or {choices[^1]}.";

    /// <param name="isOptional">Whether 0s is accepted.</param>
    public static Option<TimeSpan?> Duration(string name, string description, bool recursive = false, bool isOptional = false) =>
        new(name)
        {
            Description = description,
            HelpName = "DURATION",
            Recursive = recursive,
            CustomParser = result =>
            {
                var text = result.Tokens[0].Value;
                if (DurationText.TryParse(text, out var duration) || (isOptional && text is "0" or "0s"))
                {
                    return duration;
                }

                result.AddError($"'{text}' is not a valid duration for {name}; write 500ms, 10s, 5m, 24h or 7d.");
                return null;
            },
        };

    public static Option<long?> Rate(string name, string description) =>
        new(name)
        {
            Description = description,
            HelpName = "RATE",
            CustomParser = result =>
            {
                var text = result.Tokens[0].Value;
                if (
                    Quantities.TryBytes(text.EndsWith("/s", StringComparison.Ordinal) ? text[..^2] : text, out var bytes)
                    && bytes > 0
                )
                {
                    return bytes;
                }

                result.AddError($"'{text}' is not a valid rate for {name}; write bytes per second, such as 500KiB/s or 50MiB/s.");
                return null;
            },
        };

    public static void CheckPairs(SymbolResult result)
    {
        foreach (var token in result.Tokens)
        {
            if (token.Value.IndexOf('=') <= 0)
            {
                var hint =
                    result.Tokens.Count > 1 && ScopeText.Hint(token.Value) == ""
                        ? " Write it as one word, without spaces."
                        : ScopeText.Hint(token.Value);
                result.AddError($"'{token.Value}' is not KEY=VALUE.{hint}");
            }
        }
    }

    private static void Check(SymbolResult result, Func<string, string?> validate)
    {
        foreach (var token in result.Tokens)
        {
            if (validate(token.Value) is { } error)
            {
                result.AddError(error);
            }
        }
    }

    private static string? ValidateVersion(string text) =>
        long.TryParse(text, out var version) && version >= 0
            ? null
            : $"'{text}' is not a valid version; write a number of 0 or more.";
}

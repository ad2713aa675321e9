namespace Pryvd.Cli.Parsing;

/// <summary>
/// Splits the arguments of 'pryvd exec'. Everything from the program's name on, including options, belongs to the program.
/// </summary>
internal static class ExecArguments
{
    /// <summary>A hidden flag that marks a program which was typed without '--' and has an option that pryvd has too.</summary>
    public const string UnseparatedFlag = "--unseparated";

    public const string NamespaceOption = "--namespace";
    public const string ContextOption = "--context";

    private const string Dashes = "--";
    private static readonly string[] OptionsWithValue =
    [
        "-u",
        "--user",
        "-o",
        "--output",
        "--socket",
        ContextOption,
        NamespaceOption,
        "--timeout",
    ];

    /// <summary>
    /// Flags that Docker and kubectl need for a terminal. They are accepted and ignored, because pryvd detects a terminal itself.
    /// </summary>
    private static readonly string[] IgnoredFlags = ["-i", "-t", "-it", "-ti", "--interactive", "--tty"];

    /// <param name="args">The arguments, starting with "exec".</param>
    public static IReadOnlyList<string> Separate(IReadOnlyList<string> args)
    {
        var own = new List<string> { args[0] };
        var hasInstance = false;
        for (var at = 1; at < args.Count; at++)
        {
            if (args[at] == Dashes)
            {
                return [.. own, .. args.Skip(at)];
            }

            if (!args[at].StartsWith('-'))
            {
                if (hasInstance)
                {
                    return WithCommand(own, [.. args.Skip(at)]);
                }

                hasInstance = true;
            }

            if (IgnoredFlags.Contains(args[at]))
            {
                continue;
            }

            own.Add(args[at]);
            if (OptionsWithValue.Contains(args[at]) && at + 1 < args.Count)
            {
                own.Add(args[++at]);
            }
        }

        return own;
    }

    /// <summary>Returns the values that a program's arguments give to an option, in either spelling.</summary>
    public static IEnumerable<string> ValuesOf(string option, IReadOnlyList<string> command)
    {
        for (var at = 0; at < command.Count; at++)
        {
            if (command[at] == option && at + 1 < command.Count)
            {
                yield return command[at + 1];
            }
            else if (command[at].StartsWith($"{option}=", StringComparison.Ordinal))
            {
                yield return command[at][(option.Length + 1)..];
            }
        }
    }

    private static List<string> WithCommand(List<string> own, List<string> command)
    {
        if (ValuesOf(NamespaceOption, command).Any() || ValuesOf(ContextOption, command).Any())
        {
            own.Add(UnseparatedFlag);
        }

        return [.. own, Dashes, .. command];
    }
}

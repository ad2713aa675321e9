using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;

namespace Pryvd.Cli.Parsing;

/// <summary>Prints the parser's standard help, followed by examples. The root command has its own help page.</summary>
internal sealed class HelpWithExamples(HelpAction standard) : SynchronousCommandLineAction
{
    public override bool ClearsParseErrors => true;

    public override int Invoke(ParseResult parseResult)
    {
        var output = parseResult.InvocationConfiguration.Output;
        if (parseResult.CommandResult.Command is RootCommand root)
        {
            return RootHelp.Print(root, output);
        }

        output.Write(StandardHelp(parseResult));
        if (parseResult.CommandResult.Command is Verb { Examples.Count: > 0 } verb)
        {
            output.WriteLine("Examples:");
            foreach (var example in verb.Examples)
            {
                output.WriteLine("  " + example);
            }
        }

        return ExitCode.Done;
    }

    private string StandardHelp(ParseResult parseResult)
    {
        var streams = parseResult.InvocationConfiguration;
        var output = streams.Output;
        using var help = new StringWriter { NewLine = output.NewLine };
        streams.Output = help;
        standard.Invoke(parseResult);
        streams.Output = output;
        var lines = help.ToString().Split(output.NewLine);
        var (command, index) = (parseResult.CommandResult.Command, Array.IndexOf(lines, "Usage:") + 1);
        if (command is Verb { Usage: { } usage })
        {
            lines[index] = "  " + usage;
        }

        // The parser uses the help name of an argument only in the list below the usage.
        foreach (var argument in command.Arguments.Where(argument => argument.HelpName is not null))
        {
            lines[index] = lines[index].Replace($"<{argument.Name}>", $"<{argument.HelpName}>", StringComparison.Ordinal);
        }

        return string.Join(output.NewLine, lines);
    }
}

using System.Text.Json.Nodes;
using Pryvd.Cli.Formatting;

namespace Pryvd.Cli.Client;

/// <summary>Prints errors, hints and notes to standard error.</summary>
internal static class Report
{
    public static int Failure(Terminal terminal, CliException failure, bool withJson = false)
    {
        if (failure.Message != "")
        {
            // A message may have several lines, one for each fault.
            Errors(terminal, failure.Message.Split('\n'));
        }

        if (failure.Hint is { } hint)
        {
            terminal.Error.WriteLine("hint: " + Visible.Sanitize(hint));
        }

        if (withJson && failure.Message != "")
        {
            // Print the error as JSON on an extra line of standard error. Standard output is reserved for results, and the
            // text lines are the same with and without JSON.
            var error = new JsonObject
            {
                ["code"] = failure.Code,
                ["message"] = failure.Message,
                ["hint"] = failure.Hint,
            };
            terminal.Error.WriteLine(JsonText.Line(new JsonObject { ["error"] = error }));
        }

        return failure.ExitCode;
    }

    public static void Errors(Terminal terminal, IEnumerable<string> errors)
    {
        foreach (var error in errors)
        {
            terminal.Error.WriteLine(terminal.ErrorPriority + "error: " + Visible.Sanitize(error));
        }
    }

    public static void Note(Terminal terminal, string text) => terminal.Error.WriteLine("note: " + Visible.Sanitize(text));
}

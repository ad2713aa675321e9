using Pryvd.Cli.Formatting;

namespace Pryvd.Cli.Client;

/// <summary>Asks for confirmation before an action that cannot be undone.</summary>
internal static class Question
{
    private const int MaxAnswer = 64;

    /// <exception cref="CliException">There is no terminal to prompt on (a usage error), or the user declined.</exception>
    public static async Task Confirm(Call call, bool yes, string what)
    {
        if (yes)
        {
            return;
        }

        if (!call.Terminal.CanPrompt)
        {
            await call.Terminal.Error.WriteLineAsync(Visible.Lines(what));
            throw CliException.Usage(
                "This needs confirmation, but there is no terminal on which to ask.",
                "add --yes when you are sure"
            );
        }

        if (!await Ask(call, $"{what}\nContinue?"))
        {
            throw CliException.Failed("Not confirmed; nothing was changed.");
        }
    }

    /// <summary>Asks a question on a terminal. The default answer is no.</summary>
    public static async Task<bool> Ask(Call call, string question)
    {
        var answer = await AskForText(call, $"{question} [y/N]");
        return answer.ToLowerInvariant() is "y" or "yes";
    }

    /// <summary>Asks a question on a terminal, and returns the line that is typed.</summary>
    public static async Task<string> AskForText(Call call, string question)
    {
        await call.Terminal.Error.WriteAsync($"{Visible.Lines(question)} ");
        await call.Terminal.Error.FlushAsync(call.Stop);
        var text = new List<byte>();
        var one = new byte[1];
        while (text.Count < MaxAnswer && await call.Terminal.In.ReadAsync(one, call.Stop) == 1 && one[0] != '\n')
        {
            text.Add(one[0]);
        }

        return System.Text.Encoding.UTF8.GetString([.. text]).Trim();
    }
}

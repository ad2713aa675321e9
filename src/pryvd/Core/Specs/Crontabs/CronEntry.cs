using System.Text;

namespace Pryvd.Specs.Crontabs;

/// <summary>A crontab line that runs a command.</summary>
/// <param name="Times">The five time fields, or a keyword such as <c>@daily</c>.</param>
/// <param name="Command">The rest of the line, which may start with a user name.</param>
/// <param name="Line">1-based line number.</param>
/// <param name="Variables">The variables defined above this line.</param>
internal sealed record CronEntry(string Times, string Command, int Line, IReadOnlyDictionary<string, string> Variables)
{
    public const string Reboot = "@reboot";

    /// <summary>
    /// Splits a command into the command line and its standard input. The input follows the first <c>%</c>, and each further
    /// <c>%</c> is a newline.
    /// </summary>
    public static (string Line, string? Input) SplitInput(string command)
    {
        var segments = new List<StringBuilder> { new() };
        for (var at = 0; at < command.Length; at++)
        {
            if (command[at] == '%')
            {
                segments.Add(new StringBuilder());
            }
            else
            {
                at += command[at] == '\\' && at + 1 < command.Length && command[at + 1] == '%' ? 1 : 0;
                segments[^1].Append(command[at]);
            }
        }

        return (segments[0].ToString(), segments.Count == 1 ? null : string.Join('\n', segments.Skip(1)));
    }

    /// <summary>Splits the command into its first word, which is the user in system crontabs, and the rest.</summary>
    public (string First, string Others) Split()
    {
        var end = Command.IndexOfAny([' ', '\t']);
        return end < 0 ? (Command, "") : (Command[..end], Command[end..].TrimStart());
    }
}

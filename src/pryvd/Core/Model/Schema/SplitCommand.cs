using System.Text;

namespace Pryvd.Model.Schema;

/// <summary>
/// Splits a command string into arguments, as compose does. Quoting is the only supported shell syntax. Splitting stops at the
/// first shell operator.
/// </summary>
/// <param name="Arguments">The executable and its arguments.</param>
/// <param name="Remainder">The first shell operator and all text after it, or empty if there is no operator.</param>
internal sealed record SplitCommand(IReadOnlyList<string> Arguments, string Remainder)
{
    private const string Operators = ";&|<>";

    /// <summary>Splits a command string into arguments. Returns null if a quote is not closed.</summary>
    public static SplitCommand? Split(string text)
    {
        var arguments = new List<string>();
        StringBuilder? argument = null;
        var quote = '\0';
        for (var at = 0; at < text.Length; at++)
        {
            var c = text[at];
            if (quote == '\0' && Operators.Contains(c, StringComparison.Ordinal))
            {
                // In a redirection such as 2>&1, treat the leading file descriptor number as part of the shell operator, not as
                // an argument.
                argument =
                    c == '>' && argument is { Length: > 0 } && argument.ToString().All(char.IsAsciiDigit) ? null : argument;
                Add(arguments, ref argument);
                return new SplitCommand(arguments, text[at..]);
            }

            if (quote == '\0' && char.IsWhiteSpace(c))
            {
                Add(arguments, ref argument);
                continue;
            }

            argument ??= new StringBuilder();
            if (c == quote || (quote == '\0' && c is '"' or '\''))
            {
                quote = c == quote ? '\0' : c;
            }
            else
            {
                argument.Append(c == '\\' && quote != '\'' && at + 1 < text.Length ? Escaped(text[++at]) : c);
            }
        }

        Add(arguments, ref argument);
        return quote == '\0' ? new SplitCommand(arguments, "") : null;
    }

    private static void Add(List<string> arguments, ref StringBuilder? argument)
    {
        if (argument is not null)
        {
            arguments.Add(argument.ToString());
            argument = null;
        }
    }

    private static char Escaped(char c) =>
        c switch
        {
            'n' => '\n',
            't' => '\t',
            _ => c,
        };
}

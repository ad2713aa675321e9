using System.Text;

namespace Pryvd.Model.Fields;

/// <summary>
/// Splits a command string into arguments, as compose does. Quoting is the only supported shell syntax. Everything from the first
/// shell operator on is left out.
/// </summary>
/// <param name="Words">The executable and its arguments.</param>
/// <param name="Dropped">The text from the operator on, or empty.</param>
internal sealed record ShellWords(IReadOnlyList<string> Words, string Dropped)
{
    private const string Operators = ";&|<>";

    /// <summary>Returns null if a quote is not closed.</summary>
    public static ShellWords? Split(string text)
    {
        var words = new List<string>();
        StringBuilder? word = null;
        var quote = '\0';
        for (var at = 0; at < text.Length; at++)
        {
            var c = text[at];
            if (quote == '\0' && Operators.Contains(c, StringComparison.Ordinal))
            {
                // A file descriptor number belongs to the operator, as in 2>&1.
                word = c == '>' && word is { Length: > 0 } && word.ToString().All(char.IsAsciiDigit) ? null : word;
                Add(words, ref word);
                return new ShellWords(words, text[at..]);
            }

            if (quote == '\0' && char.IsWhiteSpace(c))
            {
                Add(words, ref word);
                continue;
            }

            word ??= new StringBuilder();
            if (c == quote || (quote == '\0' && c is '"' or '\''))
            {
                quote = c == quote ? '\0' : c;
            }
            else
            {
                word.Append(c == '\\' && quote != '\'' && at + 1 < text.Length ? Escaped(text[++at]) : c);
            }
        }

        Add(words, ref word);
        return quote == '\0' ? new ShellWords(words, "") : null;
    }

    private static void Add(List<string> words, ref StringBuilder? word)
    {
        if (word is not null)
        {
            words.Add(word.ToString());
            word = null;
        }
    }

    private static char Escaped(char c) => c switch
    {
        'n' => '\n',
        't' => '\t',
        _ => c,
    };
}

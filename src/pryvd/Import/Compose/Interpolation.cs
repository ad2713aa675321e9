using System.Text;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Interpolates variables as compose does: <c>$NAME</c>, <c>${NAME}</c>, <c>${NAME:-default}</c>, <c>${NAME:+text}</c> and
/// <c>${NAME:?message}</c>. Without the colon, an empty value counts as set. <c>$$</c> is a literal dollar sign.
/// </summary>
/// <param name="valueOf">Returns a variable's value, or null if it is not set.</param>
/// <param name="onUnset">Returns the text to use for a variable that has neither a value nor a default.</param>
/// <param name="budget">
/// Limits the amount of text that interpolation may produce. One limit is shared by all related texts.
/// </param>
/// <param name="onRequiredUnset">
/// Returns the text to use for a required variable that is not set. If null, such a variable is treated like any other unset
/// variable.
/// </param>
internal sealed class Interpolation(
    Func<string, string?> valueOf,
    Func<string, string> onUnset,
    ExpansionBudget budget,
    Func<string, string>? onRequiredUnset = null
)
{
    private const int MaxDefaultDepth = 32;

    public string Fill(string text) => Fill(text, 0);

    private string Fill(string text, int depth)
    {
        var filled = new StringBuilder(text.Length);
        var at = 0;
        var ends = text.Contains("${", StringComparison.Ordinal) ? MatchBraces(text) : [];
        while (!budget.IsUsedUp && text.IndexOf('$', at) is >= 0 and var dollar)
        {
            var (length, value) = Expression(text.AsSpan(dollar + 1), ends.GetValueOrDefault(dollar + 1) - dollar - 1, depth);
            filled
                .Append(text, at, dollar - at)
                .Append(budget.TryConsume(value.Length) ? value : text.AsSpan(dollar, length + 1));
            at = dollar + 1 + length;
        }

        return filled.Append(text, at, text.Length - at).ToString();
    }

    /// <summary>
    /// Evaluates the expression after a dollar sign and returns its length and value. A dollar sign that starts no expression is
    /// literal.
    /// </summary>
    /// <param name="end">Position of the matching closing brace; less than 1 if there is none.</param>
    private (int Length, string Value) Expression(ReadOnlySpan<char> rest, int end, int depth) =>
        rest switch
        {
            ['$', ..] => (1, "$"),
            ['{', ..] when end > 0 => (end + 1, Braced(rest[1..end].ToString(), depth)),
            _ when NameLength(rest) is > 0 and var length => (length, ValueOf(rest[..length].ToString())),
            _ => (0, "$"),
        };

    private string Braced(string expression, int depth)
    {
        var length = NameLength(expression);
        var (name, rest) = (expression[..length], expression[length..]);
        var value = valueOf(name);
        if (rest.StartsWith(':'))
        {
            (value, rest) = (value is "" ? null : value, rest[1..]);
        }

        return rest switch
        {
            _ when length == 0 || depth == MaxDefaultDepth => $"${{{expression}}}",
            "" => ValueOf(name),
            ['-', .. var other] => value ?? Fill(other, depth + 1),
            ['+', .. var other] => value is null ? "" : Fill(other, depth + 1),
            ['?', ..] => value ?? (onRequiredUnset ?? onUnset)(name),
            _ => $"${{{expression}}}",
        };
    }

    private string ValueOf(string name) => valueOf(name) ?? onUnset(name);

    private static int NameLength(ReadOnlySpan<char> text)
    {
        var length = 0;
        while (
            length < text.Length
            && (text[length] == '_' || char.IsAsciiLetter(text[length]) || (length > 0 && char.IsAsciiDigit(text[length])))
        )
        {
            length++;
        }

        return length;
    }

    /// <summary>Maps the position of each opening brace to the position of its closing brace.</summary>
    private static Dictionary<int, int> MatchBraces(string text)
    {
        var (ends, open) = (new Dictionary<int, int>(), new Stack<int>());
        for (var at = 0; at < text.Length; at++)
        {
            if (text[at] == '{')
            {
                open.Push(at);
            }
            else if (text[at] == '}' && open.TryPop(out var start))
            {
                ends[start] = at;
            }
        }

        return ends;
    }
}

/// <summary>
/// Limits how much text interpolation may produce, because a few nested variables can expand to gigabytes. Past the limit,
/// expressions are left unexpanded.
/// </summary>
internal sealed class ExpansionBudget
{
    public const int MaxCharacters = 1 << 19;

    private int _remaining = MaxCharacters;

    public bool IsUsedUp => _remaining == 0;

    public bool TryConsume(int characters)
    {
        _remaining -= Math.Min(characters, _remaining);
        return !IsUsedUp;
    }
}

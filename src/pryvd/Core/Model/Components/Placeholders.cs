using System.Text;

namespace Pryvd.Model.Components;

/// <summary>
/// Expands <c>${NAME}</c> in commands, environment values and checks. <c>$${NAME}</c> is the literal text <c>${NAME}</c>, and any
/// other dollar sign is literal.
/// </summary>
public static class Placeholders
{
    /// <summary>Returns the names that the text references.</summary>
    public static IReadOnlyList<string> NamesIn(string text)
    {
        var names = new List<string>();
        Expand(text, name =>
        {
            names.Add(name);
            return "";
        });
        return names;
    }

    /// <summary>Escapes a text, so that <see cref="Expand"/> returns the original whatever it contains.</summary>
    public static string Escape(string text)
    {
        var last = text.LastIndexOf('}');
        return last < 0 ? text : text[..last].Replace("${", "$${", StringComparison.Ordinal) + text[last..];
    }

    /// <summary>Replaces each placeholder with the value that <paramref name="valueOf"/> returns.</summary>
    public static string Expand(string text, Func<string, string> valueOf)
    {
        var expanded = new StringBuilder(text.Length);
        var at = 0;
        while (
            text.IndexOf("${", at, StringComparison.Ordinal) is >= 0 and var start && text.IndexOf('}', start) is >= 0 and var end
        )
        {
            var isEscaped = start > at && text[start - 1] == '$';
            expanded
                .Append(text, at, start - at - (isEscaped ? 1 : 0))
                .Append(isEscaped ? "${" : valueOf(text[(start + 2)..end]));
            at = isEscaped ? start + 2 : end + 1;
        }

        return expanded.Append(text, at, text.Length - at).ToString();
    }
}

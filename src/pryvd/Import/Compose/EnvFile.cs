using System.Text;
using System.Text.RegularExpressions;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Parses env files as compose does: one <c>NAME=VALUE</c> per line, with comments after <c>#</c>. Quoted values may span lines.
/// Variables are interpolated, except in single quotes.
/// </summary>
internal sealed partial class EnvFile
{
    private readonly string _text;
    private readonly Interpolation _interpolation;
    private readonly Dictionary<string, string> _known = new(StringComparer.Ordinal);
    private readonly ExpansionBudget _budget = new();
    private readonly List<string> _reads = [];
    private int _at;

    /// <summary>The most recently looked-up text offset and its line number.</summary>
    private (int At, int Number) _line = (0, 1);

    private EnvFile(string text, Func<string, string?> lookup, IEnumerable<KeyValuePair<string, string?>> before)
    {
        before.ToList().ForEach(variable => _known[variable.Key] = variable.Value ?? "");
        _text = text.ReplaceLineEndings("\n");
        _interpolation = new Interpolation(
            name =>
            {
                _reads.Add(name);
                return lookup(name) ?? _known.GetValueOrDefault(name);
            },
            _ => "",
            _budget
        );
    }

    /// <summary>Parses an env file.</summary>
    /// <param name="lookup">
    /// Looks up variables that are defined outside the file. Values may also reference variables from earlier lines of the file.
    /// </param>
    /// <param name="mapValue">Returns the text to use instead of a variable's value; null to use the value itself.</param>
    /// <param name="before">Variables from earlier files.</param>
    public static IReadOnlyList<Variable> Read(
        string text,
        Func<string, string?> lookup,
        Func<Variable, string>? mapValue = null,
        IEnumerable<KeyValuePair<string, string?>>? before = null
    )
    {
        var file = new EnvFile(text, lookup, before ?? []);
        var variables = new List<Variable>();
        while (file.Next() is { } variable)
        {
            variables.Add(variable.Value is null || mapValue is null ? variable : variable with { Value = mapValue(variable) });
            file._known[variable.Name] = variables[^1].Value ?? "";
        }

        return variables;
    }

    /// <summary>Parses a file with 'format: raw', where everything after the equals sign is the value.</summary>
    public static IReadOnlyList<Variable> ReadRaw(string text) =>
        [
            .. text.ReplaceLineEndings("\n")
                .TrimStart('\ufeff')
                .Split('\n')
                .Select((line, at) => (Text: line.TrimStart(), Number: at + 1))
                .Where(line => line.Text.Length > 0 && line.Text[0] != '#')
                .Select(line =>
                    line.Text.IndexOf('=', StringComparison.Ordinal) is >= 0 and var sign
                        ? new Variable(line.Text[..sign], line.Text[(sign + 1)..], line.Number, IsVerbatim: true)
                        : new Variable(line.Text.Trim(), null, line.Number)
                ),
        ];

    private Variable? Next()
    {
        while (_at < _text.Length && (char.IsWhiteSpace(_text[_at]) || _text[_at] == '#'))
        {
            _at = _text[_at] == '#' ? EndOfLine() : _at + 1;
        }

        if (_at >= _text.Length)
        {
            return null;
        }

        _line = (_at, _line.Number + _text.AsSpan(_line.At, _at - _line.At).Count('\n'));
        var (start, line, end) = (_at, _line.Number, EndOfLine());
        var sign = _text.AsSpan(_at, end - _at).IndexOfAny('=', ':');
        var name = _text[_at..(sign < 0 ? end : _at + sign)].Trim();
        _at = sign < 0 ? end : _at + sign + 1;
        _reads.Clear();
        var value = sign < 0 ? null : Value();
        return new Variable(
            name.StartsWith("export ", StringComparison.Ordinal) ? name[7..].Trim() : name,
            value,
            line,
            _text.AsSpan(start, end - start).SequenceEqual($"{name}={value}")
        )
        {
            Reads = _reads.Count > 0 ? _reads.Distinct().ToArray() : [],
            IsPastLimit = _budget.IsUsedUp,
        };
    }

    private string Value()
    {
        while (_at < _text.Length && _text[_at] is ' ' or '\t')
        {
            _at++;
        }

        if (_at < _text.Length && _text[_at] is '"' or '\'' && Quoted(_text[_at]) is { } quoted)
        {
            return quoted;
        }

        var value = _text[_at..EndOfLine()];
        _at = EndOfLine();
        var comment = value.IndexOf(" #", StringComparison.Ordinal);
        return _interpolation.Fill((comment < 0 ? value : value[..comment]).Trim());
    }

    /// <summary>
    /// Parses a quoted value. Returns null if the closing quote is missing; the opening quote is then an ordinary character of
    /// the value.
    /// </summary>
    private string? Quoted(char quote)
    {
        var value = new StringBuilder();
        for (var at = _at + 1; at < _text.Length; at++)
        {
            if (_text[at] == quote)
            {
                _at = at;
                _at = EndOfLine();
                return quote == '"' ? _interpolation.Fill(value.ToString()) : value.ToString();
            }

            if (quote == '"' && Octal().Match(_text, at) is { Success: true } octal && octal.Index == at)
            {
                value.Append((char)Convert.ToInt32(octal.Groups[1].Value, 8));
                at += octal.Length - 1;
                continue;
            }

            var isEscape = _text[at] == '\\' && at + 1 < _text.Length && (quote == '"' || _text[at + 1] == quote);
            value.Append(isEscape ? Escaped(_text[++at]) : _text[at].ToString());
        }

        return null;
    }

    private static string Escaped(char c) =>
        c switch
        {
            'n' => "\n",
            'r' => "\r",
            't' => "\t",
            'a' => "\a",
            'b' => "\b",
            'f' => "\f",
            'v' => "\v",
            '"' or '\'' or '\\' => c.ToString(),
            '$' => "$$",
            _ => $"\\{c}",
        };

    [GeneratedRegex(@"\G\\0([0-3][0-7]{2})", RegexOptions.CultureInvariant)]
    private static partial Regex Octal();

    private int EndOfLine() => _text.IndexOf('\n', _at) is >= 0 and var end ? end : _text.Length;

    /// <summary>One variable of an env file.</summary>
    /// <param name="Value">Null for a bare name, which takes its value from the environment.</param>
    /// <param name="Line">1-based line number.</param>
    /// <param name="IsVerbatim">Whether the line is exactly NAME=VALUE, without quoting or interpolation.</param>
    public sealed record Variable(string Name, string? Value, int Line, bool IsVerbatim = false)
    {
        /// <summary>The variables to which the value refers.</summary>
        public IReadOnlyList<string> Reads { get; init; } = [];

        /// <summary>Whether the file has used up its <see cref="ExpansionBudget"/>, so that the value may be unexpanded.</summary>
        public bool IsPastLimit { get; init; }
    }
}

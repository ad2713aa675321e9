using System.Text;

namespace Pryvd.Specs.Units;

/// <summary>
/// Parses an <c>EnvironmentFile</c> according to systemd.exec(5). A quote is special only at the start of a value or after
/// another quoted section, so <c>{"a": "b"}</c> keeps its quotes.
/// </summary>
internal sealed class SystemdEnvironmentFile
{
    private const string Escapable = "\"\\`$";

    private readonly string _text;
    private int _at;

    private SystemdEnvironmentFile(string text) => _text = text;

    /// <summary>
    /// Returns all assignments in file order, including those with names that systemd rejects, such as <c>export NAME=value</c>.
    /// </summary>
    public static IReadOnlyList<VariableLine> Read(string text)
    {
        var file = new SystemdEnvironmentFile(text);
        var variables = new List<VariableLine>();
        var (line, counted) = (1, 0);
        while (file.SkipBlank())
        {
            line += text.AsSpan(counted, file._at - counted).Count('\n');
            counted = file._at;
            if (file._text[file._at] is '#' or ';')
            {
                file.ToEndOfLine();
            }
            else if (file.Name() is { } name)
            {
                variables.Add(new VariableLine(name, file.Value(), line));
            }
        }

        return variables;
    }

    private static bool IsEnd(char c) => c is '\n' or '\r';

    private static bool IsBlank(char c) => c is ' ' or '\t' || IsEnd(c);

    private bool SkipBlank()
    {
        while (_at < _text.Length && IsBlank(_text[_at]))
        {
            _at++;
        }

        return _at < _text.Length;
    }

    private int ToEndOfLine()
    {
        while (_at < _text.Length && !IsEnd(_text[_at]))
        {
            _at++;
        }

        return _at;
    }

    /// <summary>
    /// Reads the variable name of the current line. Returns null for a line without an equals sign, which is ignored.
    /// </summary>
    private string? Name()
    {
        var start = _at;
        var end = ToEndOfLine();
        var sign = _text.IndexOf('=', start, end - start);
        _at = sign < 0 ? end : sign + 1;
        return sign < 0 ? null : _text[start..sign].TrimEnd(' ', '\t');
    }

    private string Value()
    {
        var value = new StringBuilder();
        while (true)
        {
            while (_at < _text.Length && _text[_at] is ' ' or '\t')
            {
                _at++;
            }

            if (_at == _text.Length || IsEnd(_text[_at]))
            {
                return value.ToString();
            }

            if (_text[_at] is not ('"' or '\''))
            {
                return Plain(value).ToString();
            }

            Quoted(value, _text[_at++]);
        }
    }

    private void Quoted(StringBuilder value, char quote)
    {
        for (; _at < _text.Length && _text[_at] != quote; _at++)
        {
            if (quote == '"' && _text[_at] == '\\' && _at + 1 < _text.Length)
            {
                var next = _text[++_at];
                if (next != '\n')
                {
                    value.Append(Escapable.Contains(next, StringComparison.Ordinal) ? $"{next}" : $"\\{next}");
                }
            }
            else
            {
                value.Append(_text[_at]);
            }
        }

        // An unclosed quote extends to the end of the file.
        _at = Math.Min(_at + 1, _text.Length);
    }

    /// <summary>
    /// Reads the rest of the line, dropping trailing whitespace unless it is escaped. A trailing backslash joins the next line.
    /// </summary>
    private StringBuilder Plain(StringBuilder value)
    {
        var trimmedLength = value.Length;
        for (; _at < _text.Length && !IsEnd(_text[_at]); _at++)
        {
            if (_text[_at] != '\\')
            {
                value.Append(_text[_at]);
                trimmedLength = IsBlank(_text[_at]) ? trimmedLength : value.Length;
                continue;
            }

            if (++_at < _text.Length && !IsEnd(_text[_at]))
            {
                value.Append(_text[_at]);
            }

            trimmedLength = value.Length;
        }

        value.Length = trimmedLength;
        return value;
    }
}

/// <summary>One assignment in an environment file.</summary>
/// <param name="Line">1-based line number.</param>
internal sealed record VariableLine(string Name, string Value, int Line);

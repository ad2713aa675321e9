using System.Buffers;
using System.Globalization;
using System.Text;

namespace Pryvd.Specs.Units;

/// <summary>
/// Splits the value of a setting into words according to systemd.syntax(7) and systemd.service(5), with quotes and C-style
/// escapes.
/// </summary>
internal sealed class UnitTokenizer
{
    private const string Separator = ";";

    private static readonly SearchValues<char> SpecialCharacters = SearchValues.Create(" \t\n\r\"'\\");

    private readonly string _text;

    /// <summary>
    /// Whether the text is the value of a variable that is used in a command. In such a value, a backslash only escapes the next
    /// character, and quotes may be left unclosed.
    /// </summary>
    private readonly bool _isValue;

    private readonly StringBuilder _word = new();
    private readonly List<byte> _bytes = [];
    private int _at;

    private UnitTokenizer(string text, bool isValue) => (_text, _isValue) = (text, isValue);

    /// <summary>
    /// Splits a setting's value into words. Like systemd, this stops at the first unclosed quote and returns only the words
    /// before it.
    /// </summary>
    public static (IReadOnlyList<string> Words, bool IsComplete) Split(string text)
    {
        var (commands, isComplete) = new UnitTokenizer(text, isValue: false).Read(hasSeparators: false);
        return ([.. commands.SelectMany(tokens => tokens)], isComplete);
    }

    /// <summary>Splits the value of a standalone variable such as <c>$OPTIONS</c> into arguments.</summary>
    public static IReadOnlyList<string> SplitVariableValue(string value) =>
        [.. new UnitTokenizer(value, isValue: true).Read(hasSeparators: false).Commands.SelectMany(tokens => tokens)];

    /// <summary>
    /// Returns the words of each command. A standalone semicolon separates commands, and <c>\;</c> is a literal semicolon.
    /// Returns null for an unclosed quote, in which case systemd ignores the line.
    /// </summary>
    public static IReadOnlyList<IReadOnlyList<string>>? Commands(string text) =>
        new UnitTokenizer(text, isValue: false).Read(hasSeparators: true) is (var commands, true) ? commands : null;

    private (IReadOnlyList<IReadOnlyList<string>> Commands, bool IsComplete) Read(bool hasSeparators)
    {
        var commands = new List<List<string>> { new() };
        while (SkipBlank())
        {
            if (hasSeparators && IsAlone(Separator))
            {
                commands.Add([]);
                _at++;
            }
            else if (hasSeparators && IsAlone("\\;") && commands[^1].Count > 0)
            {
                commands[^1].Add(Separator);
                _at += 2;
            }
            else if (ReadWord() is { } word)
            {
                commands[^1].Add(word);
            }
            else
            {
                return (commands, false);
            }
        }

        return ([.. commands.Where(tokens => tokens.Count > 0)], true);
    }

    private static bool IsBlank(char c) => c is ' ' or '\t' or '\n' or '\r';

    private bool SkipBlank()
    {
        while (_at < _text.Length && IsBlank(_text[_at]))
        {
            _at++;
        }

        return _at < _text.Length;
    }

    private bool IsAlone(string word) =>
        string.CompareOrdinal(_text, _at, word, 0, word.Length) == 0
        && (_at + word.Length == _text.Length || IsBlank(_text[_at + word.Length]));

    private string? ReadWord()
    {
        _word.Clear();
        var quote = '\0';
        while (_at < _text.Length && (quote != '\0' || !IsBlank(_text[_at])))
        {
            var c = _text[_at];
            if (c == '\\')
            {
                ReadEscape(quote != '\0');
            }
            else if (c == quote || (quote == '\0' && c is '"' or '\''))
            {
                quote = c == quote ? '\0' : c;
                _at++;
            }
            else
            {
                ReadLiteral();
            }
        }

        FlushBytes();
        return quote == '\0' || _isValue ? _word.ToString() : null;
    }

    /// <summary>Copies text up to the next special character. The current character is always copied literally.</summary>
    private void ReadLiteral()
    {
        FlushBytes();
        var length = _text.AsSpan(_at + 1).IndexOfAny(SpecialCharacters) is >= 0 and var next ? next + 1 : _text.Length - _at;
        _word.Append(_text, _at, length);
        _at += length;
    }

    private void ReadEscape(bool isQuoted)
    {
        var rest = _text.AsSpan(_at + 1);
        if (rest.Length == 0)
        {
            // A trailing backslash has nothing to escape.
            _word.Append(_isValue || isQuoted ? "" : "\\");
            _at++;
        }
        else if (_isValue)
        {
            _word.Append(rest[0]);
            _at += 2;
        }
        else if (ByteOf(rest) is var (length, code))
        {
            _bytes.Add(code);
            _at += length + 1;
        }
        else
        {
            FlushBytes();
            var (taken, unescaped) = Unescape(rest);
            _word.Append(unescaped);
            _at += taken + 1;
        }
    }

    /// <summary>Decodes the pending escaped bytes together, because adjacent bytes may form one UTF-8 character.</summary>
    private void FlushBytes()
    {
        _word.Append(Encoding.UTF8.GetString([.. _bytes]));
        _bytes.Clear();
    }

    private static (int Length, byte Byte)? ByteOf(ReadOnlySpan<char> text)
    {
        if (text[0] == 'x' && Number(text, 1, 2) is > 0 and var code)
        {
            return (3, (byte)code);
        }

        if (text.Length >= 3 && text[0] is >= '0' and <= '3' && text[1] is >= '0' and <= '7' && text[2] is >= '0' and <= '7')
        {
            var octal = ((text[0] - '0') << 6) | ((text[1] - '0') << 3) | (text[2] - '0');
            if (octal > 0)
            {
                return (3, (byte)octal);
            }
        }

        return null;
    }

    /// <summary>Decodes an escape sequence. An unknown sequence is returned unchanged, including its backslash.</summary>
    private static (int Length, string Text) Unescape(ReadOnlySpan<char> text)
    {
        var digits = text[0] switch
        {
            'u' => 4,
            'U' => 8,
            _ => 0,
        };
        if (digits > 0 && Number(text, 1, digits) is > 0 and var code && Rune.IsValid(code))
        {
            return (digits + 1, new Rune(code).ToString());
        }

        return (
            1,
            text[0] switch
            {
                'a' => "\a",
                'b' => "\b",
                'f' => "\f",
                'n' => "\n",
                'r' => "\r",
                't' => "\t",
                'v' => "\v",
                's' => " ",
                '\\' or '"' or '\'' => $"{text[0]}",
                _ => $"\\{text[0]}",
            }
        );
    }

    private static int Number(ReadOnlySpan<char> text, int start, int digits) =>
        text.Length >= start + digits
        && int.TryParse(text.Slice(start, digits), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var number)
            ? number
            : 0;
}

using System.Globalization;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Pryvd.Specs.Yaml;

/// <summary>
/// The parser for all of pryvd's YAML files. Invalid text throws a <see cref="YamlException"/> with its position. Tabs and
/// no-break spaces are reported explicitly, because they are invisible.
/// </summary>
/// <param name="input">The text as a stream, if it is too large to hold. Errors then cannot point to a tab.</param>
internal sealed class YamlParser(string text, TextReader? input = null) : IParser
{
    /// <summary>
    /// Maximum nesting depth, which no valid file reaches. The limit exists because the library's parse time is quadratic in the
    /// depth.
    /// </summary>
    private const int MaxDepth = 64;

    private readonly Parser _parser = new(input ?? new StringReader(text));

    private int _depth;

    private bool _isAtEnd;

    public ParsingEvent? Current => _parser.Current;

    public bool MoveNext()
    {
        var at = Current?.End ?? Mark.Empty;
        if (Move())
        {
            RejectSpecialSpaces(Current as Scalar);
            _depth += Current!.NestingIncrease;
            if (_depth > MaxDepth)
            {
                throw new YamlException(Current.Start, Current.End, $"this is nested more than {MaxDepth} levels deep");
            }

            return true;
        }

        // At the end of the input, return false the first time and throw after that. A second read means that the caller expected
        // more content, so the text ends too early.
        _isAtEnd = _isAtEnd ? throw new YamlException(at, at, "the text ends too early") : true;
        return false;
    }

    private bool Move()
    {
        try
        {
            return _parser.MoveNext();
        }
        catch (YamlException e)
        {
            throw FindWhitespaceError(e.Start, isTab: e.Message.Contains("tab", StringComparison.Ordinal))
                ?? new YamlException(e.Start, e.End, Reason(e));
        }
        catch (Exception e) when (IsFault(e))
        {
            var at = Current?.Start ?? Mark.Empty;
            throw FindWhitespaceError(at, isTab: false) ?? new YamlException(at, at, e.Message);
        }
    }

    private string Reason(YamlException fault)
    {
        var line = Lines().ElementAtOrDefault((int)fault.Start.Line - 1) ?? "";
        return fault.Message.Contains("cannot start any token", StringComparison.Ordinal) && fault.Start.Column <= line.Length
            ? $"a value cannot start with {line[(int)fault.Start.Column - 1]}; put it in quotes"
            : fault.InnerException?.Message ?? fault.Message;
    }

    /// <summary>The exceptions other than YamlException that the library throws for invalid text.</summary>
    private static bool IsFault(Exception failure) =>
        failure
            is InvalidOperationException
                or ArgumentException
                or FormatException
                or OverflowException
                or IndexOutOfRangeException
                or EndOfStreamException;

    /// <summary>
    /// Rejects a misplaced no-break space. YAML treats it as an ordinary character, so it would silently become part of a key or
    /// value.
    /// </summary>
    private static void RejectSpecialSpaces(Scalar? scalar)
    {
        if (scalar is not { Style: ScalarStyle.Plain, Value.Length: > 0 } || scalar.Start.Line != scalar.End.Line)
        {
            return;
        }

        var at = Enumerable.Range(0, scalar.Value.Length).FirstOrDefault(at => IsMisplaced(scalar.Value, at), -1);
        if (at >= 0)
        {
            throw WhitespaceError(scalar.Value[at], scalar.Start.Line, scalar.Start.Column + at);
        }
    }

    /// <summary>
    /// Whether the character is a special Unicode space in a position where YAML expects an ordinary space. These positions are
    /// either end of the value, after a colon, and after a leading dash.
    /// </summary>
    private static bool IsMisplaced(string value, int at) =>
        IsLookalike(value[at]) && (at == 0 || at == value.Length - 1 || value[at - 1] == ':' || (at == 1 && value[0] == '-'));

    /// <summary>
    /// Looks for a tab or special space that probably caused a syntax error. Searches the error's line and the two adjacent
    /// lines.
    /// </summary>
    /// <param name="isTab">
    /// Whether the error is known to be caused by a tab. For a tab, the parser reports the start of the enclosing map instead of
    /// the tab's line. All later lines are therefore searched too.
    /// </param>
    private YamlException? FindWhitespaceError(Mark fault, bool isTab)
    {
        var lines = Lines().Select((line, at) => (Text: line, Number: at + 1L)).SkipWhile(line => line.Number < fault.Line - 1);
        var near = lines.Take(3).ToList();
        foreach (
            var line in near.Where(line => line.Number >= fault.Line)
                .Concat(near.Where(line => line.Number < fault.Line))
                .Concat(isTab ? lines.Where(line => line.Number > fault.Line) : [])
        )
        {
            if (FindBadWhitespace(line.Text.TrimEnd()) is >= 0 and var column)
            {
                return WhitespaceError(line.Text[column], line.Number, column + 1);
            }
        }

        return null;
    }

    /// <summary>Enumerates the lines lazily, because the text may be hundreds of megabytes long.</summary>
    private IEnumerable<string> Lines()
    {
        for (int start = 0, end; start <= text.Length; start = end + 1)
        {
            end = text.IndexOf('\n', start) is >= 0 and var next ? next : text.Length;
            yield return text[start..end];
        }
    }

    private static int FindBadWhitespace(string line)
    {
        var content = line.TakeWhile(c => c is ' ' or '\t' || IsLookalike(c)).Count();
        return Enumerable
            .Range(0, line.Length)
            .FirstOrDefault(
                at =>
                    at < content
                        ? line[at] != ' '
                        : IsLookalike(line[at]) && (line[at - 1] == ':' || (line[at - 1] == '-' && at == content + 1)),
                -1
            );
    }

    private static YamlException WhitespaceError(char blank, long line, long column)
    {
        var at = new Mark(0, line, column);
        var name =
            blank == '\t'
                ? "a tab"
                : string.Create(CultureInfo.InvariantCulture, $"a no-break or other special space (U+{(int)blank:X4})");
        return new YamlException(at, at, $"found {name}; use plain spaces");
    }

    private static bool IsLookalike(char c) =>
        c is not ' ' && char.GetUnicodeCategory(c) is UnicodeCategory.SpaceSeparator || c is '\u200b' or '\u2060' or '\ufeff';
}

using System.Text;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.VarFiles;

/// <summary>Gives a large variable file to the parser piece by piece, and stops at a value that no cluster would accept.</summary>
/// <param name="start">The bytes that have already been read.</param>
internal sealed class LargeVarFile(string name, byte[] start, Stream rest) : TextReader
{
    /// <summary>The YAML of the largest value fits into this size, with its escapes and indentation.</summary>
    public const int MaxValueTextBytes = 16 << 20;

    private readonly Decoder _decoder = new UTF8Encoding(false, throwOnInvalidBytes: true).GetDecoder();
    private readonly byte[] _buffer = new byte[64 << 10];
    private ReadOnlyMemory<byte> _unread = start.AsMemory(start.AsSpan().StartsWith(Encoding.UTF8.Preamble) ? 3 : 0);
    private long _position;
    private long _variableStart;
    private long _variableLine = 1;

    public void EndVariable(long line) => (_variableStart, _variableLine) = (_position, line);

    public override int Read(char[] buffer, int index, int count)
    {
        var chars = 0;
        while (chars == 0)
        {
            _unread = _unread.IsEmpty ? _buffer.AsMemory(0, rest.Read(_buffer)) : _unread;
            if (_unread.IsEmpty)
            {
                return 0;
            }

            _decoder.Convert(_unread.Span, buffer.AsSpan(index, count), flush: false, out var bytes, out chars, out _);
            _unread = _unread[bytes..];
            _position += bytes;
        }

        RequireLimits();
        return chars;
    }

    private void RequireLimits()
    {
        if (_position > VarFile.MaxBytes)
        {
            throw CliException.Failed($"{name} is larger than the limit of {VarFile.MaxBytes} bytes.");
        }

        if (_position - _variableStart > MaxValueTextBytes)
        {
            throw CliException.Failed(
                $"{name}: the next value after line {_variableLine} has more than {VarText.MaxValueBytes} bytes, the maximum for a variable."
            );
        }
    }
}

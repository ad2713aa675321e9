namespace Pryvd.Guard.Output;

/// <summary>
/// Splits a byte stream into lines of limited length, regardless of how it is chunked. A longer line is continued as a new line.
/// </summary>
internal sealed class LineCutter(int mostBytes = LineCutter.MostBytes)
{
    /// <summary>Longer than most records in structured logs, which tools read line by line.</summary>
    public const int MostBytes = 64 << 10;

    private byte[] _line = new byte[256];
    private int _length;

    public void Take(ReadOnlySpan<byte> piece, Action<ReadOnlySpan<byte>> line)
    {
        while (piece.IndexOf((byte)'\n') is var end and >= 0)
        {
            Keep(piece[..end], line);
            Finish(line);
            piece = piece[(end + 1)..];
        }

        Keep(piece, line);
    }

    /// <summary>Ends the stream and emits any remaining bytes as a line.</summary>
    public void End(Action<ReadOnlySpan<byte>> line)
    {
        if (_length > 0)
        {
            Finish(line);
        }
    }

    private void Keep(ReadOnlySpan<byte> piece, Action<ReadOnlySpan<byte>> line)
    {
        while (_length + piece.Length > mostBytes)
        {
            var fits = mostBytes - _length;
            Add(piece[..fits]);
            piece = piece[fits..];
            var whole = WholeCharacters(_line.AsSpan(0, _length));
            line(_line.AsSpan(0, whole));
            _line.AsSpan(whole, _length - whole).CopyTo(_line);
            _length -= whole;
        }

        Add(piece);
    }

    private void Add(ReadOnlySpan<byte> piece)
    {
        if (_length + piece.Length > _line.Length)
        {
            Array.Resize(ref _line, Math.Min(mostBytes, Math.Max(_line.Length * 2, _length + piece.Length)));
        }

        piece.CopyTo(_line.AsSpan(_length));
        _length += piece.Length;
    }

    private void Finish(Action<ReadOnlySpan<byte>> line)
    {
        line(_line.AsSpan(0, _length > 0 && _line[_length - 1] == '\r' ? _length - 1 : _length));
        _length = 0;
    }

    /// <summary>The length without an incomplete UTF-8 character at the end.</summary>
    private static int WholeCharacters(ReadOnlySpan<byte> text)
    {
        const int mostBytesOfACharacter = 4;
        for (var last = text.Length - 1; last >= 0 && last > text.Length - mostBytesOfACharacter; last--)
        {
            if ((text[last] & 0b1100_0000) != 0b1000_0000)
            {
                var bytes = text[last] switch
                {
                    >= 0b1111_0000 => 4,
                    >= 0b1110_0000 => 3,
                    >= 0b1100_0000 => 2,
                    _ => 1,
                };
                return last > 0 && last + bytes > text.Length ? last : text.Length;
            }
        }

        return text.Length;
    }
}

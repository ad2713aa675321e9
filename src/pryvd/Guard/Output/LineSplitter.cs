namespace Pryvd.Guard.Output;

/// <summary>
/// Splits a byte stream into lines of limited length, regardless of how it is chunked. A longer line is continued as a new line.
/// </summary>
internal sealed class LineSplitter(int maxBytes = LineSplitter.MaxLineBytes)
{
    /// <summary>
    /// Maximum line length. It is large enough that most structured log records are not split, because tools parse them line by
    /// line.
    /// </summary>
    public const int MaxLineBytes = 64 << 10;

    private byte[] _line = new byte[256];
    private int _length;

    public void Take(ReadOnlySpan<byte> chunk, Action<ReadOnlySpan<byte>> line)
    {
        while (chunk.IndexOf((byte)'\n') is var end and >= 0)
        {
            Buffer(chunk[..end], line);
            Finish(line);
            chunk = chunk[(end + 1)..];
        }

        Buffer(chunk, line);
    }

    /// <summary>Ends the stream and emits any remaining bytes as a line.</summary>
    public void End(Action<ReadOnlySpan<byte>> line)
    {
        if (_length > 0)
        {
            Finish(line);
        }
    }

    private void Buffer(ReadOnlySpan<byte> chunk, Action<ReadOnlySpan<byte>> line)
    {
        while (_length + chunk.Length > maxBytes)
        {
            var fits = maxBytes - _length;
            Add(chunk[..fits]);
            chunk = chunk[fits..];
            var complete = CompleteCharactersLength(_line.AsSpan(0, _length));
            line(_line.AsSpan(0, complete));
            _line.AsSpan(complete, _length - complete).CopyTo(_line);
            _length -= complete;
        }

        Add(chunk);
    }

    private void Add(ReadOnlySpan<byte> chunk)
    {
        if (_length + chunk.Length > _line.Length)
        {
            Array.Resize(ref _line, Math.Min(maxBytes, Math.Max(_line.Length * 2, _length + chunk.Length)));
        }

        chunk.CopyTo(_line.AsSpan(_length));
        _length += chunk.Length;
    }

    private void Finish(Action<ReadOnlySpan<byte>> line)
    {
        line(_line.AsSpan(0, _length > 0 && _line[_length - 1] == '\r' ? _length - 1 : _length));
        _length = 0;
    }

    /// <summary>The length without an incomplete UTF-8 character at the end.</summary>
    private static int CompleteCharactersLength(ReadOnlySpan<byte> text)
    {
        const int maxBytesPerCharacter = 4;
        for (var last = text.Length - 1; last >= 0 && last > text.Length - maxBytesPerCharacter; last--)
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

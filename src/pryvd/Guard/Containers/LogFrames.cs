using System.Buffers.Binary;

namespace Pryvd.Guard.Containers;

/// <summary>
/// Splits a container's output stream into entries. Each entry has an eight-byte header: the stream, three zeros, and the
/// big-endian length.
/// </summary>
/// <param name="isTerminal">Whether the container has a terminal. If so, each entry is a line of text without a header.</param>
internal sealed class LogFrames(bool isTerminal = false)
{
    private const int HeaderBytes = 8;
    private const int LengthOffset = 4;
    private const int MaxEntryBytes = 1 << 20;
    private const int InitialBufferBytes = 64 << 10;
    private const byte ErrorStream = 2;

    private byte[] _bytes = new byte[InitialBufferBytes];
    private int _length;

    /// <summary>The buffer space into which the next chunk of the stream is read.</summary>
    public Span<byte> FreeBuffer
    {
        get
        {
            if (_length == _bytes.Length)
            {
                Array.Resize(ref _bytes, _bytes.Length * 2);
            }

            return _bytes.AsSpan(_length);
        }
    }

    /// <summary>Processes the bytes that were read into <see cref="FreeBuffer"/>.</summary>
    /// <param name="length">Number of bytes read.</param>
    /// <param name="take">Called for each complete log entry.</param>
    /// <exception cref="EngineException">The data is not valid container output.</exception>
    public void Take(int length, EntryHandler take)
    {
        _length += length;
        var at = isTerminal ? TakeLines(take) : TakeFrames(take);
        _bytes.AsSpan(at, _length - at).CopyTo(_bytes);
        _length -= at;
    }

    /// <summary>
    /// Flushes the last output of a terminal at the end of the stream. That output may lack a newline, for example a prompt.
    /// </summary>
    /// <param name="take">Receives the remaining output, unless it ends in the middle of its timestamp.</param>
    public void End(EntryHandler take)
    {
        if (isTerminal && _bytes.AsSpan(0, _length).Contains((byte)' '))
        {
            take("stdout", _bytes.AsSpan(0, _length));
            _length = 0;
        }
    }

    /// <returns>The number of bytes consumed.</returns>
    private int TakeLines(EntryHandler take)
    {
        var at = 0;
        while (_bytes.AsSpan(at, _length - at).IndexOf((byte)'\n') is >= 0 and var size)
        {
            // A terminal ends each line with CR LF.
            var end = at + size - (size > 0 && _bytes[at + size - 1] == '\r' ? 1 : 0);
            _bytes[end] = (byte)'\n';
            take("stdout", _bytes.AsSpan(at, end + 1 - at));
            at += size + 1;
        }

        if (_length - at > MaxEntryBytes)
        {
            // The line is too long for the buffer, for example a progress bar that never prints a newline. Emit the buffered text
            // as one entry, and reuse its timestamp for the rest of the line.
            take("stdout", _bytes.AsSpan(at, _length - at));
            _length = at + _bytes.AsSpan(at, _length - at).IndexOf((byte)' ') + 1;
        }

        return at;
    }

    private int TakeFrames(EntryHandler take)
    {
        var at = 0;
        while (_length - at >= HeaderBytes)
        {
            var size = BinaryPrimitives.ReadInt32BigEndian(_bytes.AsSpan(at + LengthOffset));
            if (size is < 0 or > MaxEntryBytes)
            {
                throw new EngineException($"The container engine sent a log entry with an invalid size of {size} bytes.");
            }

            if (_length - at - HeaderBytes < size)
            {
                break;
            }

            take(_bytes[at] == ErrorStream ? "stderr" : "stdout", _bytes.AsSpan(at + HeaderBytes, size));
            at += HeaderBytes + size;
        }

        return at;
    }
}

/// <param name="stream">stdout or stderr.</param>
/// <param name="entry">The output. In a log stream it is preceded by a timestamp and a space.</param>
internal delegate void EntryHandler(string stream, ReadOnlySpan<byte> entry);

using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Sender;

/// <summary>The encoded changes that the standby has not flushed yet. A position is a byte offset in the stream.</summary>
internal sealed class ChangeQueue
{
    private const int ChunkBytes = 256 << 10;
    private const int MaxSpareChunks = 16;

    /// <summary>Each chunk holds whole changes.</summary>
    private readonly List<(long Start, ByteWriter Bytes)> _chunks = [];

    private readonly Stack<ByteWriter> _spares = [];

    public long Start { get; private set; }

    public long End { get; private set; }

    public void Append(in Change change)
    {
        if (_chunks.Count == 0 || _chunks[^1].Bytes.Length >= ChunkBytes)
        {
            _chunks.Add((End, _spares.TryPop(out var spare) ? spare.Clear() : new ByteWriter(2 * ChunkBytes)));
        }

        var (start, bytes) = _chunks[^1];
        change.Encode(bytes);
        End = start + bytes.Length;
    }

    /// <summary>Drops all changes and leaves a gap, so that no standby can resume across it.</summary>
    public void Skip()
    {
        End++;
        DropBefore(End);
    }

    /// <summary>Returns the changes from a position to the end of their chunk.</summary>
    public ReadOnlySpan<byte> ReadFrom(long position)
    {
        if (position == End)
        {
            return [];
        }

        var (start, bytes) = _chunks.FindLast(chunk => chunk.Start <= position);
        return bytes.Written[(int)(position - start)..];
    }

    /// <summary>Lets go of the chunks that wait to be reused, and returns their size.</summary>
    public long DropSpares()
    {
        var bytes = 2L * ChunkBytes * _spares.Count;
        _spares.Clear();
        return bytes;
    }

    public void DropBefore(long position)
    {
        Start = Math.Max(Start, position);
        while (_chunks is [var (start, bytes), ..] && start + bytes.Length <= position)
        {
            _chunks.RemoveAt(0);
            if (_spares.Count < MaxSpareChunks)
            {
                _spares.Push(bytes);
            }
        }
    }
}

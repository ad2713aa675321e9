using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Changes;

/// <summary>The parts of one file that may have changed, rounded to chunks.</summary>
internal sealed class ChangedRanges
{
    private const long ChunkBytes = 4 * BlockHashes.RangeBytes;

    /// <summary>A longer range counts as reaching to the end of the file.</summary>
    private const int MaxChunksPerRange = 256;

    private HashSet<long>? _chunks;

    /// <summary>The chunk from which everything has changed.</summary>
    private long _tail = long.MaxValue;

    /// <summary>The number of the log's record that has last extended these ranges.</summary>
    public long Intent { get; set; }

    public int Count => 1 + (_chunks?.Count ?? 0);

    public static ChangedRanges Everything() => new() { _tail = 0 };

    public static ChangedRanges Decode(ref ByteReader reader) =>
        new()
        {
            _tail = reader.Read<long>(),
            _chunks = reader.ReadList((ref item) => item.Read<long>()) is [_, ..] chunks ? [.. chunks] : null,
        };

    public void Encode(ByteWriter writer) => writer.Write(_tail).WriteList<long>(_chunks ?? [], chunk => writer.Write(chunk));

    public bool Contains(long offset) => HasChunk(offset / ChunkBytes);

    public bool Covers(long start, long end)
    {
        var chunk = start / ChunkBytes;
        while (chunk < _tail && chunk <= (end - 1) / ChunkBytes && HasChunk(chunk))
        {
            chunk++;
        }

        return chunk >= _tail || chunk > (end - 1) / ChunkBytes;
    }

    public void Add(long start, long end)
    {
        var (first, last) = (start / ChunkBytes, (end - 1) / ChunkBytes);
        if (last - first >= MaxChunksPerRange)
        {
            _tail = Math.Min(_tail, first);
            return;
        }

        for (var chunk = first; chunk <= last; chunk++)
        {
            (_chunks ??= []).Add(chunk);
        }
    }

    public void Add(ChangedRanges other)
    {
        _tail = Math.Min(_tail, other._tail);
        if (other._chunks is not null)
        {
            (_chunks ??= []).UnionWith(other._chunks);
        }
    }

    private bool HasChunk(long chunk) => chunk >= _tail || _chunks?.Contains(chunk) == true;
}

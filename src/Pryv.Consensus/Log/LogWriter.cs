using System.Buffers;

namespace Pryv.Consensus.Log;

/// <summary>
/// Writes record groups (one per append) and new segments to disk, and tracks which groups are durable. Only the appending thread
/// uses this class.
/// </summary>
internal sealed class LogWriter(SegmentFolder folder, LogOptions options, long lastGroup)
{
    private long _lastGroup = lastGroup;
    private long _flushedGroup = lastGroup;

    /// <summary>Writes the records of one append with a single call. The segment must have enough space.</summary>
    public void Write(Segment segment, HardState? hardState, IReadOnlyList<Entry> entries)
    {
        var size = (int)GroupWriter.SizeOf(hardState, entries);
        var buffer = ArrayPool<byte>.Shared.Rent(size);
        try
        {
            var group = buffer.AsSpan(0, size);
            new GroupWriter(group, segment.End, segment.Header.Salt, _lastGroup + 1, _flushedGroup).Write(hardState, entries);
            segment.File.Write(segment.End, group);
            segment.End += size;
            _lastGroup++;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    public void Flush(Segment active)
    {
        if (_flushedGroup < _lastGroup)
        {
            active.File.Flush();
            _flushedGroup = _lastGroup;
        }
    }

    /// <summary>
    /// Creates a new log segment with its first entries, and flushes it. Earlier segments are flushed first, so that only the
    /// last segment can end with an incomplete write. The file gets its final name only after the entries are written.
    /// </summary>
    public Segment Begin(
        SegmentKind kind,
        LogIdentity identity,
        Segment active,
        LogBase start,
        HardState inForce,
        HardState? hardState,
        IReadOnlyList<Entry> entries
    )
    {
        Flush(active);
        var sequence = active.Header.Sequence + 1;
        var prepared = Prepare(kind, identity, sequence, start, inForce, GroupWriter.SizeOf(hardState, entries));
        Write(prepared, hardState, entries);
        return Publish(prepared);
    }

    /// <summary>Creates the first segment of an empty log. The segment is durable when this method returns.</summary>
    public Segment BeginLog(LogIdentity identity, long sequence, LogBase start, HardState hardState) =>
        Publish(Prepare(SegmentKind.Start, identity, sequence, start, hardState, 0));

    public void Delete(IEnumerable<Segment> ascending) =>
        folder.Delete(ascending.Select(segment => (segment.Header.Sequence, segment.IsRead)));

    private Segment Prepare(
        SegmentKind kind,
        LogIdentity identity,
        long sequence,
        LogBase start,
        HardState inForce,
        long groupBytes
    )
    {
        const int block = SegmentHeaderCodec.BlockSize;
        var needed = SegmentHeaderCodec.SizeFor(start.Configuration.Length) + groupBytes;
        var capacity = (int)((Math.Max(options.SegmentBytes, needed) + block - 1) / block * block);
        return folder.Prepare(new SegmentHeader(kind, identity, sequence, _lastGroup + 1, capacity, start, inForce));
    }

    private Segment Publish(Segment prepared)
    {
        var segment = folder.Publish(prepared);
        _flushedGroup = _lastGroup;
        return segment;
    }
}

namespace Pryv.Consensus.Log;

/// <summary>
/// Replays one segment file into the in-memory log index, one append at a time, and finds the end of the valid data.
/// </summary>
internal sealed class SegmentReplay
{
    private const int Alignment = 8;

    private readonly LogContents _contents;
    private readonly Segment _segment;
    private readonly byte[] _bytes;
    private readonly List<int> _groupStarts = [];
    private readonly List<Record> _group = [];
    private long _flushed;

    /// <param name="before">
    /// A finished replay whose buffer is reused, or null. Allocating new memory would cost as much as reading the file.
    /// </param>
    public SegmentReplay(LogContents contents, Segment segment, SegmentReplay? before = null)
    {
        _contents = contents;
        _segment = segment;
        _bytes = before?._bytes.Length == segment.Header.Capacity ? before._bytes : new byte[segment.Header.Capacity];
        _flushed = segment.Header.FirstGroup - 1;
        if (segment.File.Read(0, _bytes) != _bytes.Length)
        {
            throw Damage(_bytes.Length, "the file ends early");
        }
    }

    /// <summary>Sequence number of the next append after those that were replayed.</summary>
    public long NextGroup => _segment.Header.FirstGroup + _groupStarts.Count;

    public void Run()
    {
        while (TryReadGroup())
        {
            _groupStarts.Add(_segment.End);
            _segment.End = _group[^1].Offset + _group[^1].Header.RecordSize;
            _flushed = Math.Max(_flushed, _group[^1].Header.Flushed);
            _group.ForEach(Apply);
        }

        RequireFirstGroup();
    }

    /// <summary>
    /// Checks that no write is missing from a segment that is not the last one. None may be missing, because the segment was
    /// flushed before the next one was created. Leftover bytes from a discarded write are allowed at the end.
    /// </summary>
    /// <param name="following">Sequence number of the first append in the next segment.</param>
    public void RequireCleanEnd(long following)
    {
        if (NextGroup < following && Rest.ContainsAnyExcept((byte)0))
        {
            throw Damage(_segment.End, "a record does not hold its checksum, and later segments prove that it had been flushed");
        }
    }

    /// <summary>
    /// Erases any incomplete append that a crash left at the end of the segment. Then rewrites and flushes the complete appends
    /// that are not known to be durable. These may exist only in the page cache, if the previous process died or its flush
    /// failed.
    /// </summary>
    public void RepairEnd()
    {
        RequireNoFlushedGroupBehindEnd();
        var torn = Rest.LastIndexOfAnyExcept((byte)0) + 1;
        if (torn > 0)
        {
            _segment.File.Write(_segment.End, new byte[torn]);
        }

        var unproven = (int)(_flushed + 1 - _segment.Header.FirstGroup);
        if (unproven < _groupStarts.Count)
        {
            var start = _groupStarts[unproven];
            _segment.File.Write(start, _bytes.AsSpan(start, _segment.End - start));
        }

        _segment.File.Flush();
    }

    /// <summary>
    /// Checks that the segment contains its first append. That append is flushed before the file gets its final name, so it is
    /// missing only if the file is damaged. Without it, entries that the segment replaces would be lost. Only a segment that
    /// begins a log may be empty.
    /// </summary>
    private void RequireFirstGroup()
    {
        if (_groupStarts.Count == 0 && _segment.Header.Kind != SegmentKind.Start)
        {
            throw Damage(
                _segment.End,
                "a record does not hold its checksum, and the segment was flushed with it before it was given its name"
            );
        }
    }

    private Span<byte> Rest => _bytes.AsSpan(_segment.End);

    /// <summary>
    /// Checks that the invalid data at the end of the segment is only an incomplete write. If a later record shows that this data
    /// had already been flushed, the file is corrupt.
    /// </summary>
    private void RequireNoFlushedGroupBehindEnd()
    {
        for (
            var offset = FirstPossible(_segment.End);
            offset <= _bytes.Length - RecordHeader.Size;
            offset = FirstPossible(offset + Alignment)
        )
        {
            if (
                RecordHeader.TryRead(_bytes.AsSpan(offset), _segment.Header.Salt, offset, out var later)
                && later.Flushed >= NextGroup
            )
            {
                throw Damage(
                    _segment.End,
                    $"a record does not hold its checksum, and the one at offset {offset} proves that it had been flushed"
                );
            }
        }
    }

    /// <summary>
    /// Skips zero bytes and returns the next offset at which a record could start. Most of a segment is often zeros, and a record
    /// header never ends in zeros.
    /// </summary>
    private int FirstPossible(int offset)
    {
        var zeroes = _bytes.AsSpan(Math.Min(offset, _bytes.Length)).IndexOfAnyExcept((byte)0);
        return zeroes < 0 ? _bytes.Length : offset + (Math.Max(0, zeroes - RecordHeader.Size) / Alignment * Alignment);
    }

    private bool TryReadGroup()
    {
        _group.Clear();
        var offset = _segment.End;
        while (offset < _bytes.Length && Record.TryRead(_bytes, 0, offset, _segment.Header.Salt, out var record))
        {
            if (record.Header.Group < NextGroup)
            {
                // This is a stale record from an incomplete append. A recovery overwrote it with zeros, but the flush failed. The
                // next recovery saw the zeros in the page cache and reused the append's number, although the record was still on
                // disk.
                return false;
            }

            if (record.Header.Group > NextGroup)
            {
                throw Damage(offset, $"a record of group {record.Header.Group} stands where group {NextGroup} belongs");
            }

            _group.Add(record);
            offset += record.Header.RecordSize;
            if (record.Header.EndsGroup)
            {
                return true;
            }
        }

        return false;
    }

    private void Apply(Record record)
    {
        if (!record.Header.IsEntry)
        {
            _contents.HardState = record.ToHardState();
            return;
        }

        var index = record.Header.Index;
        if (index <= _segment.BaseIndex || index > _contents.Last.Next())
        {
            throw Damage(record.Offset, $"entry {index} stands behind entry {_contents.Last}");
        }

        // Copy configuration data, because it stays in memory and would otherwise keep the whole segment buffer alive.
        var data = record.Kind == EntryKind.Configuration ? record.Payload.ToArray() : record.Payload;
        _contents.Add(record.ToEntry() with { Data = data }, new Slot(record.Offset, record.Header.Length));
    }

    private LogDamageException Damage(int offset, string what) => new(_segment.File.Name, offset, what);
}

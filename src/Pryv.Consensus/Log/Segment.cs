namespace Pryv.Consensus.Log;

/// <summary>An open segment file with an index of its valid entries. Callers must hold the log's lock.</summary>
internal sealed class Segment(IDiskFile file, SegmentHeader header)
{
    private int _readers;
    private bool _dropped;

    public IDiskFile File { get; } = file;

    public SegmentHeader Header { get; } = header;

    public SegmentIndex Index { get; } = new(header.Base.Position);

    public LogIndex BaseIndex => Header.Base.Position.Index;

    /// <summary>The file offset at which the next append is written.</summary>
    public int End { get; set; } = header.Size;

    public int Room => Header.Capacity - End;

    /// <summary>Whether any thread is reading the file. No new reads start after <see cref="Drop"/>.</summary>
    public bool IsRead => Volatile.Read(ref _readers) > 0;

    /// <summary>Keeps the file open while it is read outside of the lock.</summary>
    public void Retain() => _readers++;

    public void Release()
    {
        _readers--;
        CloseWhenUnused();
    }

    /// <summary>Closes the file as soon as nobody reads it any more.</summary>
    public void Drop()
    {
        _dropped = true;
        CloseWhenUnused();
    }

    private void CloseWhenUnused()
    {
        if (_dropped && _readers == 0)
        {
            File.Dispose();
        }
    }
}

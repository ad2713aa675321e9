namespace Pryv.Consensus.Log;

/// <summary>Lists, creates and deletes the segment files in a log's folder.</summary>
/// <param name="disk">The folder.</param>
/// <param name="spare">
/// A preallocated file to use if the disk has no space for a new segment, or null if no spare file is kept.
/// </param>
internal sealed class SegmentFolder(IDisk disk, SpareSegment? spare = null)
{
    public static SegmentFolder Of(IDisk disk, LogOptions options) =>
        new(disk, options.KeepsSpare ? new SpareSegment(disk, options.SegmentBytes) : null);

    /// <summary>Returns the sequence numbers of the existing segments in ascending order.</summary>
    public IReadOnlyList<long> Sequences()
    {
        var sequences = new List<long>();
        foreach (var name in disk.List())
        {
            if (SegmentName.TryParse(name, out var sequence))
            {
                sequences.Add(sequence);
            }
        }

        sequences.Sort();
        return sequences;
    }

    public IDiskFile Open(long sequence) => disk.Open(SegmentName.Of(sequence));

    /// <summary>
    /// Writes a new segment under a temporary name. Recovery ignores the file until it is published under its final name.
    /// </summary>
    /// <exception cref="NoRoomException">The disk is full, and the log is unchanged.</exception>
    public Segment Prepare(SegmentHeader header)
    {
        var file = Make(SegmentName.UnfinishedOf(header.Sequence), header.Capacity);
        file.Write(0, SegmentHeaderCodec.Encode(header));
        return new Segment(file, header);
    }

    /// <summary>Flushes a new segment file and renames it to its final name, which adds it to the log.</summary>
    public Segment Publish(Segment prepared)
    {
        var sequence = prepared.Header.Sequence;
        prepared.File.Flush();
        prepared.File.Dispose();
        disk.Rename(SegmentName.UnfinishedOf(sequence), SegmentName.Of(sequence));
        disk.FlushFolder();
        return new Segment(Open(sequence), prepared.Header) { End = prepared.End };
    }

    /// <summary>Deletes segments one at a time in order, so that a crash leaves no gap between the remaining segments.</summary>
    /// <param name="ascending">
    /// The sequence number of each segment in ascending order, and whether a thread may still be reading its file.
    /// </param>
    public void Delete(IEnumerable<(long Sequence, bool IsRead)> ascending)
    {
        foreach (var (sequence, isRead) in ascending)
        {
            var name = SegmentName.Of(sequence);
            if (isRead || spare?.TryReplaceBy(name) != true)
            {
                disk.Delete(name);
            }

            disk.FlushFolder();
        }
    }

    public void KeepSpare() => spare?.Keep();

    public void DeleteUnfinished()
    {
        foreach (var name in disk.List())
        {
            if (SegmentName.IsUnfinished(name))
            {
                disk.Delete(name);
            }
        }

        disk.FlushFolder();
    }

    private IDiskFile Make(string name, long size)
    {
        try
        {
            var file = disk.Create(name, size);
            spare?.Keep();
            return file;
        }
        catch (NoRoomException)
        {
            if (spare?.Use(name, size) is { } file)
            {
                return file;
            }

            throw;
        }
    }
}

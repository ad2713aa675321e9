namespace Pryv.Consensus.Log;

/// <summary>
/// Recovers a log from its files. Finds the first segment, replays the entries, removes an incomplete last write and reports any
/// other damage.
/// </summary>
internal sealed class LogRecovery(SegmentFolder folder)
{
    /// <summary>Returns the log's contents and the sequence number of its last append. All returned data is durable.</summary>
    public (LogContents Contents, long LastGroup) Run()
    {
        var sequences = folder.Sequences();
        if (sequences.Count == 0)
        {
            throw new InvalidOperationException("There is no log in the folder. Create one, or check the data folder's name.");
        }

        var segments = OpenFromStart(sequences);
        try
        {
            folder.DeleteUnfinished();
            folder.Delete(
                sequences
                    .TakeWhile(sequence => sequence < segments[0].Header.Sequence)
                    .Select(sequence => (sequence, IsRead: false))
            );
            return Replay(segments);
        }
        catch
        {
            segments.ForEach(segment => segment.Drop());
            throw;
        }
    }

    /// <summary>
    /// Opens the log's first segment and all later segments. Earlier segment files are left over from an interrupted deletion.
    /// </summary>
    private List<Segment> OpenFromStart(IReadOnlyList<long> sequences)
    {
        var segments = new List<Segment>();
        try
        {
            for (
                var i = sequences.Count - 1;
                i >= 0 && (segments.Count == 0 || segments[0].Header.Kind != SegmentKind.Start);
                i--
            )
            {
                segments.Insert(0, OpenSegment(sequences[i]));
            }
        }
        catch
        {
            segments.ForEach(segment => segment.Drop());
            throw;
        }

        var begin = IndexOfBegin(segments);
        segments.GetRange(0, begin).ForEach(segment => segment.Drop());
        return segments.GetRange(begin, segments.Count - begin);
    }

    private Segment OpenSegment(long sequence)
    {
        var file = folder.Open(sequence);
        try
        {
            var header = SegmentHeaderCodec.Read(file);
            return header.Sequence == sequence
                ? new Segment(file, header)
                : throw new LogDamageException(file.Name, 24, $"it is segment {header.Sequence} by its header");
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Finds the segment that begins the log: the first of those with the lowest start index. Any segments before it are left
    /// over from an interrupted compaction.
    /// </summary>
    private static int IndexOfBegin(List<Segment> segments)
    {
        var lowest = segments.Min(segment => segment.BaseIndex);
        return segments.FindIndex(segment => segment.BaseIndex == lowest);
    }

    private static (LogContents Contents, long LastGroup) Replay(List<Segment> segments)
    {
        var contents = new LogContents(segments[0]);
        var replay = new SegmentReplay(contents, segments[0]);
        replay.Run();
        foreach (var segment in segments.Skip(1))
        {
            replay.RequireCleanEnd(segment.Header.FirstGroup);
            RequireThatItContinues(contents, segment, replay.NextGroup);
            contents.Add(segment);
            replay = new SegmentReplay(contents, segment, replay);
            replay.Run();
        }

        RequireCommitted(contents);
        replay.RepairEnd();
        return (contents, replay.NextGroup - 1);
    }

    private static void RequireThatItContinues(LogContents contents, Segment segment, long group)
    {
        var before = contents.Active.Header;
        var header = segment.Header;
        var position = header.Base.Position;
        string? what = null;
        if (header.Sequence != before.Sequence + 1)
        {
            what = $"segment {before.Sequence + 1} before it is missing";
        }
        else if (!IdentityContinues(before.Identity, header))
        {
            what = $"it belongs to {header.Identity}, the one before it to {before.Identity}";
        }
        else if (header.FirstGroup != group)
        {
            what = $"it begins with group {header.FirstGroup}, the one before it ends before group {group}";
        }
        else if (position.Index > contents.Last)
        {
            what = $"it begins after entry {position.Index}, the one before it ends at {contents.Last}";
        }
        else if (contents.TermAt(position.Index) != position.Term)
        {
            what = $"the entry before it is not of term {position.Term}";
        }
        else if (!HardStateContinues(contents.HardState, header))
        {
            what = "its hard state is not the one that was in force";
        }

        if (what is not null)
        {
            throw new LogDamageException(segment.File.Name, 0, what);
        }
    }

    private static bool IdentityContinues(LogIdentity before, SegmentHeader header) =>
        header.Kind == SegmentKind.Rebase
            ? header.Identity.Cluster == before.Cluster && header.Identity.Epoch > before.Epoch
            : header.Identity == before;

    /// <summary>
    /// Whether the term and vote in a segment's header are consistent with the previous segment. The commit index is not
    /// compared, because compaction raises it without writing a record.
    /// </summary>
    private static bool HardStateContinues(HardState before, SegmentHeader header) =>
        header.Kind == SegmentKind.Rebase
            ? header.HardState.Term >= before.Term
            : header.HardState.Term == before.Term && header.HardState.VotedFor == before.VotedFor;

    private static void RequireCommitted(LogContents contents)
    {
        if (contents.HardState.Commit > contents.Last)
        {
            var active = contents.Active;
            throw new LogDamageException(
                active.File.Name,
                active.End,
                $"the log ends at entry {contents.Last}, although {contents.HardState.Commit} was known to be committed"
            );
        }
    }
}

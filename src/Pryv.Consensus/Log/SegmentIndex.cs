namespace Pryv.Consensus.Log;

/// <summary>
/// Stores the file offset and term of each valid entry in a segment. Needs only eight bytes per entry, because terms rarely
/// change.
/// </summary>
internal sealed class SegmentIndex(LogPosition start)
{
    private readonly List<LogPosition> _termStarts = [];
    private readonly List<Slot> _slots = [];

    public LogIndex Last => start.Index + _slots.Count;

    public Slot this[LogIndex index] => _slots[Ordinal(index)];

    public void Add(LogIndex index, Term term, Slot slot)
    {
        if (index != Last.Next())
        {
            throw new ArgumentOutOfRangeException(nameof(index), index, $"The segment ends at {Last}.");
        }

        if (_termStarts.Count == 0 || _termStarts[^1].Term != term)
        {
            _termStarts.Add(new LogPosition(index, term));
        }

        _slots.Add(slot);
    }

    public Term TermAt(LogIndex index)
    {
        if (index == start.Index)
        {
            return start.Term;
        }

        Ordinal(index);
        var run = _termStarts.Count - 1;
        while (_termStarts[run].Index > index)
        {
            run--;
        }

        return _termStarts[run].Term;
    }

    public void CutFrom(LogIndex index)
    {
        if (index > Last)
        {
            return;
        }

        var kept = (int)Math.Max(0, index - start.Index - 1);
        _slots.RemoveRange(kept, _slots.Count - kept);
        _termStarts.RemoveAll(run => run.Index >= index);
    }

    private int Ordinal(LogIndex index) =>
        index > start.Index && index <= Last
            ? (int)(index - start.Index - 1)
            : throw new ArgumentOutOfRangeException(nameof(index), index, $"The segment holds ({start.Index}, {Last}].");
}

using Pryv.Consensus;
using Pryv.Consensus.Log;

namespace Simulation;

/// <summary>
/// The entries that are certainly on a member's disk. They are tracked from flushes, separately from the log, so that checks need
/// not trust the code under test.
/// </summary>
public sealed class DurableRecord
{
    private readonly List<Term> _terms = [];
    private LogPosition _base;
    private LogIndex _beforeLastFlush;

    public HardState HardState { get; private set; }

    public LogIndex Last => _base.Index + _terms.Count;

    public static DurableRecord From(DurableLog log)
    {
        var record = new DurableRecord();
        record.Reset(log.Base.Position, log.HardState);
        for (var index = log.First; index <= log.Last; index = index.Next())
        {
            record._terms.Add(log.TermAt(index));
        }

        return record;
    }

    public void Append(HardState? hardState, IReadOnlyList<Entry> entries)
    {
        if (hardState is null && entries.Count == 0)
        {
            // Nothing is written, so nothing on disk proves that the previous write was flushed.
            return;
        }

        HardState = hardState ?? HardState;
        _beforeLastFlush = entries.Count > 0 ? LogIndex.Min(Last, entries[0].Index.Previous()) : Last;
        if (entries.Count > 0)
        {
            var keep = (int)(entries[0].Index - _base.Index) - 1;
            _terms.RemoveRange(keep, _terms.Count - keep);
            _terms.AddRange(entries.Select(e => e.Term));
        }
    }

    public void Reset(LogPosition start, HardState hardState)
    {
        _terms.Clear();
        (_base, HardState, _beforeLastFlush) = (start, hardState, start.Index);
    }

    /// <summary>
    /// Returns whether another log contains all of this record, and whether it contains everything except possibly the last
    /// flush.
    /// </summary>
    public (bool All, bool AllButTheLastFlush) ContainedIn(DurableRecord other)
    {
        var matched = _base.Index;
        while (matched < Last && other.Contains(new LogPosition(matched.Next(), _terms[(int)(matched - _base.Index)])))
        {
            matched = matched.Next();
        }

        var sameState =
            other.HardState.Term >= HardState.Term
            && (other.HardState.Term > HardState.Term || other.HardState.VotedFor == HardState.VotedFor);
        return (matched == Last && sameState, matched >= LogIndex.Min(_beforeLastFlush, Last));
    }

    /// <summary>Entries before the base count as present, because they were applied and are therefore committed.</summary>
    public bool Contains(LogPosition position) =>
        position.Index < _base.Index
        || position == _base
        || (
            position.Index > _base.Index
            && position.Index <= Last
            && _terms[(int)(position.Index - _base.Index) - 1] == position.Term
        );
}

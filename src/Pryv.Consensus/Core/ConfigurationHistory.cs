using Pryv.Consensus.Membership;

namespace Pryv.Consensus.Core;

/// <summary>
/// The membership configurations in the Raft log, oldest first. The newest one applies even if it is not committed (thesis,
/// section 4.1). Truncating the log can therefore restore an earlier configuration.
/// </summary>
internal sealed class ConfigurationHistory(Configuration start, LogIndex startIndex)
{
    private readonly List<(LogIndex Index, Configuration Configuration)> _entries = [(startIndex, start)];

    public Configuration Current => _entries[^1].Configuration;

    public LogIndex CurrentIndex => _entries[^1].Index;

    /// <summary>Returns the membership configuration that applies at log index <paramref name="index"/>.</summary>
    public Configuration At(LogIndex index) => _entries.Last(e => e.Index <= index || e == _entries[0]).Configuration;

    public void Add(LogIndex index, Configuration configuration) => _entries.Add((index, configuration));

    /// <summary>
    /// Records that the log entries from <paramref name="index"/> on were deleted. Returns true if this changed the current
    /// membership configuration.
    /// </summary>
    public bool TruncateFrom(LogIndex index)
    {
        var cut = _entries.FindIndex(1, e => e.Index >= index);
        if (cut < 0)
        {
            return false;
        }

        _entries.RemoveRange(cut, _entries.Count - cut);
        return true;
    }

    /// <summary>Records that compaction has removed the log entries up to <paramref name="index"/>.</summary>
    public void CompactTo(LogIndex index)
    {
        var newest = _entries.FindLastIndex(e => e.Index <= index);
        if (newest > 0)
        {
            _entries.RemoveRange(0, newest);
        }
    }

    public void Reset(LogIndex index, Configuration configuration)
    {
        _entries.Clear();
        _entries.Add((index, configuration));
    }
}

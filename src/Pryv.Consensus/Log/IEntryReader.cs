namespace Pryv.Consensus.Log;

/// <summary>Reads entries from the log files. Callers must request only indexes in the range [First, Last].</summary>
public interface IEntryReader
{
    /// <summary>Index of the first stored entry. For an empty log, the index that the next entry will get.</summary>
    LogIndex First { get; }

    /// <summary>Index of the last stored entry. For an empty log, the index just before <c>First</c>.</summary>
    LogIndex Last { get; }

    /// <summary>
    /// Returns the Raft term of the entry at this index. The index must be between First - 1 and Last, inclusive.
    /// </summary>
    Term TermAt(LogIndex index);

    /// <summary>
    /// Reads the entries from <paramref name="first"/> to <paramref name="last"/> that fit in <paramref name="maxBytes"/>. Always
    /// returns at least one entry.
    /// </summary>
    IReadOnlyList<Entry> Read(LogIndex first, LogIndex last, int maxBytes);
}

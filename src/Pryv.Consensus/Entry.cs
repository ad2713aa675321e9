namespace Pryv.Consensus;

/// <summary>One entry of the replicated log. <paramref name="Data"/> must never be modified.</summary>
public sealed record Entry(LogIndex Index, Term Term, EntryKind Kind, ReadOnlyMemory<byte> Data)
{
    /// <summary>The entry's size in bytes for the purpose of size limits: its data plus a fixed amount for the header.</summary>
    public int Size => SizeOf(Data.Length);

    /// <summary>The <see cref="Size"/> of an entry with that many bytes of data.</summary>
    public static int SizeOf(int dataBytes) => dataBytes + 32;
}

/// <summary>The kind of data that a log entry contains.</summary>
public enum EntryKind : byte
{
    /// <summary>
    /// An empty entry. A new leader appends one in order to commit the entries from earlier terms (Raft, section 8).
    /// </summary>
    Noop = 0,

    /// <summary>A command for the state machine.</summary>
    Command = 1,

    /// <summary>A membership configuration, see <c>Membership.Configuration</c>.</summary>
    Configuration = 2,
}

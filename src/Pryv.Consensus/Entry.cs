namespace Pryv.Consensus;

/// <summary>One entry of the replicated log. Nobody may change <paramref name="Data"/>.</summary>
public sealed record Entry(LogIndex Index, Term Term, EntryKind Kind, ReadOnlyMemory<byte> Data)
{
    /// <summary>What the entry counts against limits in bytes: its data and a fixed share for its header.</summary>
    public int Size => SizeOf(Data.Length);

    /// <summary>The <see cref="Size"/> of an entry with that many bytes of data.</summary>
    public static int SizeOf(int dataBytes) => dataBytes + 32;
}

/// <summary>What an entry's data is.</summary>
public enum EntryKind : byte
{
    /// <summary>Empty; a new leader appends one to commit what earlier terms left (Raft, section 8).</summary>
    Noop = 0,

    /// <summary>A command for the state machine.</summary>
    Command = 1,

    /// <summary>A membership configuration, see <c>Membership.Configuration</c>.</summary>
    Configuration = 2,
}

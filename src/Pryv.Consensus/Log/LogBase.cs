namespace Pryv.Consensus.Log;

/// <summary>
/// The starting point of a log: the position of the last entry that a snapshot or compaction has replaced, and the membership
/// configuration at that position.
/// </summary>
/// <param name="Position">Index and term of the last entry that was removed from the log, or zero if none was removed.</param>
/// <param name="Configuration">The encoded Raft membership at the start of the log, or empty if there is none yet.</param>
public sealed record LogBase(LogPosition Position, ReadOnlyMemory<byte> Configuration)
{
    public static readonly LogBase Empty = new(LogPosition.Zero, ReadOnlyMemory<byte>.Empty);
}

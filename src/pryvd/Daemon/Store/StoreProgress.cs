using Pryv.Consensus;
using Pryvd.Model;

namespace Pryvd.Store;

/// <summary>
/// The log position up to which the state has been applied, along with counters and the Raft configuration at that position.
/// </summary>
/// <param name="TimeMs">The timestamp of the last applied command, in milliseconds.</param>
/// <param name="EventsPrunedTo">The position of the newest pruned event.</param>
/// <param name="EventCount">Number of retained events.</param>
/// <param name="Configuration">The encoded Raft configuration that is in effect at this position.</param>
internal sealed record StoreProgress(
    LogPosition Position,
    long TimeMs,
    EventPosition EventsPrunedTo,
    long EventCount,
    ReadOnlyMemory<byte> Configuration
)
{
    public static readonly StoreProgress None = new(LogPosition.Zero, 0, EventPosition.Zero, 0, ReadOnlyMemory<byte>.Empty);
}

using System.Collections.Immutable;

namespace Pryvd.Model.Components;

/// <summary>
/// The guards that may extend the leases of one node, the holder, without a leader. No lease of the holder counts as expired while
/// its group exists.
/// </summary>
/// <param name="Index">The log index at which the group was opened. It identifies the group in promises.</param>
/// <param name="Epoch">A group of an earlier epoch has no effect, because its promisers may be gone for good.</param>
/// <param name="Needed">How many promises extend a lease: a majority of the voters.</param>
/// <param name="TtlMs">The duration of a promise.</param>
public sealed record PromiseGroup(NodeId Holder, long Index, long Epoch, ImmutableArray<NodeId> Promisers, int Needed, long TtlMs)
{
    /// <summary>The UDP port on which guards listen, unless it is in use.</summary>
    public const int Port = 7413;

    /// <summary>Identifies the holder's guard process. Another one may be on a copy of the machine, whose original still runs.</summary>
    public long Guard { get; init; }

    /// <summary>The log index from which the promisers refuse the holder, or 0 while the group is open.</summary>
    public long EndedIndex { get; init; }

    public bool IsOpen => EndedIndex == 0;

    /// <summary>If this many promisers refuse, the others are too few to extend a lease.</summary>
    public int BlockingCount => Promisers.Length - Needed + 1;
}

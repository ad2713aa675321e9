using Pryv.Internal.V1;
using Pryvd.Model.Copies;

namespace Pryvd.Operations;

/// <summary>What a standby has for a failover. Its node reports this as the result of the failover's work.</summary>
/// <param name="TimeMs">The standby has every write before this cluster time.</param>
/// <param name="Stream">The sender whose flushed writes the standby has, or 0 if it is not a mirror or has lost some.</param>
/// <param name="IsUnverified">Whether the standby's disk could have been reset to an older image without being noticed.</param>
internal sealed record Promotion(long TimeMs, long Stream = 0, bool IsUnverified = false)
{
    /// <summary>Whether the standby has been running since it was last connected, and so has the writes that it had not flushed.</summary>
    public bool HasReceipts { get; init; }

    /// <summary>The standby's position in the stream. Only its own node knows it.</summary>
    public long Position { get; init; }

    /// <summary>The sender whose flushed writes the standby has, if it had to keep some of them beside their files.</summary>
    public long SetAsideStream { get; init; }

    /// <summary>Compares a mirrored standby's position with the one that it is known to have reached.</summary>
    /// <param name="known">The last position that another machine knows, or null if none does.</param>
    public static Promotion Check(long timeMs, long stream, long position, long? known) =>
        position < known ? new Promotion(timeMs) : new Promotion(timeMs, stream, IsUnverified: stream != 0 && known is null);

    /// <summary>A missing output claims nothing.</summary>
    public static Promotion From(WorkOutput output)
    {
        var taken = output.Promotion ?? new();
        return new Promotion(taken.TimeMs, taken.Stream, taken.IsUnverified)
        {
            HasReceipts = taken.HasReceipts,
            SetAsideStream = taken.SetAsideStream,
        };
    }

    public bool IsLossless(StandbySync sync) => sync.IsCompleteWith(Stream);

    /// <summary>Whether the standby lacks writes although the cluster's record says that it has all.</summary>
    public bool Disproves(StandbySync sync) => sync.HasAllWrites && !IsLossless(sync) && !sync.IsCompleteWith(SetAsideStream);

    public WorkOutput ToOutput() =>
        new()
        {
            Promotion = new()
            {
                TimeMs = TimeMs,
                Stream = Stream,
                IsUnverified = IsUnverified,
                HasReceipts = HasReceipts && Stream != 0 && !IsUnverified,
                SetAsideStream = SetAsideStream,
            },
        };
}

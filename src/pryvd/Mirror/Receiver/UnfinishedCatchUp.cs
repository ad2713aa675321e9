namespace Pryvd.Mirror.Receiver;

/// <summary>A catch-up in the journal whose connection has ended. Its sender may continue it for a while.</summary>
/// <param name="Start">The position at which it began.</param>
/// <param name="TimeMs">Once it is complete, the standby has every change before this time.</param>
internal sealed record UnfinishedCatchUp(long Stream, long Start, long TimeMs, DivergenceCheck? Divergence, TreeListing Listing)
{
    public const long TimeoutMs = 300_000;

    private readonly long _endedAtMs = Environment.TickCount64;

    public bool IsExpired => Environment.TickCount64 - _endedAtMs > TimeoutMs;
}

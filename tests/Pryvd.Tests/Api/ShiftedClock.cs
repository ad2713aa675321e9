namespace Pryvd.Tests.Api;

/// <summary>
/// The system clock with an adjustable offset, for code that needs its timers to run. Other tests use
/// <see cref="FakeTimeProvider"/>.
/// </summary>
internal sealed class ShiftedClock : TimeProvider
{
    public TimeSpan Ahead { get; set; }

    public override DateTimeOffset GetUtcNow() => System.GetUtcNow() + Ahead;

    /// <summary>Offset added to the monotonic clock, independent of the wall clock.</summary>
    public TimeSpan Passed { get; set; }

    public override long GetTimestamp() => System.GetTimestamp() + (long)(Passed.TotalSeconds * TimestampFrequency);
}

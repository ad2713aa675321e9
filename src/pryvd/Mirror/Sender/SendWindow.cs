namespace Pryvd.Mirror.Sender;

/// <summary>
/// The number of bytes that may be on their way to the standby. A commit waits behind them, so the window holds what the standby
/// receives in a short time. This class has no clock; times are in milliseconds.
/// </summary>
internal sealed class SendWindow
{
    public const long MaxBytes = 16 << 20;

    /// <summary>Enough for the measured throughput to grow from idle.</summary>
    private const long MinBytes = 512 << 10;

    private const long TargetDelayMs = 50;

    /// <summary>While replies wait behind the window, it holds half a round trip, or this much, beside the bytes on the wire.</summary>
    private const long MinTargetDelayMs = 4;

    /// <summary>After a held packet, further ones are expected for this long.</summary>
    private const long HoldMemoryMs = 1_000;

    /// <summary>The throughput is the mean of several periods, so that one flush of the standby does not close the window.</summary>
    private const int Periods = 8;

    private readonly (long Number, long Bytes)[] _periods = new (long, long)[Periods];

    private long _shortUntilMs;

    /// <summary>The shortest round trip to the standby. The bytes on the wire delay no commit, so the window holds them too.</summary>
    public long RoundTripMs { get; set; }

    public void OnPacketHeld(long nowMs) => _shortUntilMs = nowMs + HoldMemoryMs;

    public void OnReceived(long bytes, long nowMs)
    {
        var number = nowMs / TargetDelayMs;
        ref var period = ref _periods[number % Periods];
        period = (number, bytes + (period.Number == number ? period.Bytes : 0));
    }

    public bool Allows(long bytes, long nowMs)
    {
        if (bytes <= MinBytes)
        {
            return true;
        }

        long received = 0;
        foreach (var period in _periods)
        {
            received += nowMs / TargetDelayMs - period.Number < Periods ? period.Bytes : 0;
        }

        var delayMs = nowMs < _shortUntilMs ? Math.Clamp(RoundTripMs / 2, MinTargetDelayMs, TargetDelayMs) : TargetDelayMs;
        return bytes <= Math.Min(received / Periods * (delayMs + RoundTripMs) / TargetDelayMs, MaxBytes);
    }
}

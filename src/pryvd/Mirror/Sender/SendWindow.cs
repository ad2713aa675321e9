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

    /// <summary>The throughput is the mean of several periods, so that one flush of the standby does not close the window.</summary>
    private const int Periods = 8;

    private readonly (long Number, long Bytes)[] _periods = new (long, long)[Periods];

    /// <summary>The shortest round trip to the standby. The bytes on the wire delay no commit, so the window holds them too.</summary>
    public long RoundTripMs { get; set; }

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

        return bytes <= Math.Min(received / Periods * (TargetDelayMs + RoundTripMs) / TargetDelayMs, MaxBytes);
    }
}

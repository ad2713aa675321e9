namespace Pryvd.Guard.Native;

/// <summary>CLOCK_BOOTTIME, which keeps counting while the machine is suspended and cannot be set.</summary>
internal static class BootClock
{
    public const int ClockId = 7;

    /// <summary>Milliseconds since the machine was booted.</summary>
    public static long NowMs()
    {
        _ = Sys.Now(ClockId, out var now);
        return (now.Seconds * 1000) + (now.Nanoseconds / 1_000_000);
    }
}

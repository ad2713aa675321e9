using System.Runtime.InteropServices;
using Pryvd.Guard.Native;

namespace Pryvd.Guard;

/// <summary>
/// A kernel timer that kills this process if the <see cref="Fence"/> has missed the end of a lease. It also fires while the process
/// is stopped or traced. The <see cref="DeathWatch"/> then kills the leased instances.
/// </summary>
internal sealed class KillTimer
{
    /// <summary>With the default timeouts, the leader waits at least 440 ms beyond the end of a lease or a promise.</summary>
    private const long MarginMs = 300;
    private const int AbsoluteTime = 1;

    /// <summary>Before glibc 2.34, the C library itself lacks these calls.</summary>
    private const string Library = "librt.so.1";

    private readonly nint _timer;

    public KillTimer()
    {
        // In a struct sigevent, the signal follows a value of eight bytes. Zeros elsewhere mean SIGEV_SIGNAL.
        var notification = new int[16];
        notification[2] = PosixSignals.Kill;
        if (Create(BootClock.ClockId, notification, out _timer) != 0)
        {
            throw new GuardException($"A timer could not be created: {Sys.LastError()}.");
        }
    }

    /// <param name="leaseEndBootMs">The first end of a lease that has not been enforced, or null.</param>
    public void Set(long? leaseEndBootMs)
    {
        var atMs = leaseEndBootMs is { } end ? Math.Clamp(end, BootClock.NowMs(), long.MaxValue - MarginMs) + MarginMs : 0;
        var spec = new Sys.TimerSpec
        {
            At = new Sys.TimeSpec { Seconds = atMs / 1000, Nanoseconds = atMs % 1000 * 1_000_000 },
        };
        _ = SetTime(_timer, AbsoluteTime, in spec, 0);
    }

    [DllImport(Library, EntryPoint = "timer_create", SetLastError = true)]
    private static extern int Create(int clock, int[] notification, out nint timer);

    [DllImport(Library, EntryPoint = "timer_settime")]
    private static extern int SetTime(nint timer, int flags, in Sys.TimerSpec at, nint old);
}

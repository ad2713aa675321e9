using System.Runtime.InteropServices;

namespace Pryvd.Tests.Budgets;

/// <summary>The resources that an action used on the current thread. Other load on the machine does not count.</summary>
/// <param name="Time">CPU time.</param>
/// <param name="Bytes">Bytes allocated, whether or not they were freed again.</param>
internal readonly record struct Cost(TimeSpan Time, long Bytes)
{
    private const int ThreadCpuClock = 3;

    /// <param name="work">The action to measure. It must not leave the calling thread.</param>
    public static Cost Measure(Action work)
    {
        var (time, bytes) = (Now(), GC.GetAllocatedBytesForCurrentThread());
        work();
        return new Cost(Now() - time, GC.GetAllocatedBytesForCurrentThread() - bytes);
    }

    public override string ToString() => $"{Time.TotalMilliseconds:N0} ms and {Bytes / 1024.0 / 1024:N1} MiB";

    private static TimeSpan Now() =>
        ClockGetTime(ThreadCpuClock, out var now) == 0
            ? TimeSpan.FromSeconds(now.Seconds) + TimeSpan.FromMicroseconds(now.Nanoseconds / 1_000.0)
            : throw new InvalidOperationException("no time of the thread");

    [DllImport("libc", EntryPoint = "clock_gettime")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int ClockGetTime(int clock, out Timespec now);

    [StructLayout(LayoutKind.Sequential)]
    private struct Timespec
    {
        public long Seconds;
        public long Nanoseconds;
    }
}

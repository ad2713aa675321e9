using System.Runtime.InteropServices;

namespace Pryv.Consensus.Runner;

/// <summary>
/// Lets one thread sleep until other threads have work for it, using a Linux futex. <see cref="Monitor.Pulse"/> is avoided,
/// because the woken thread blocks again on locks that the waking thread still holds. That happened up to four times per wake-up,
/// and made a single write an eighth slower.
/// </summary>
internal sealed unsafe partial class Doorbell
{
    private const int Quiet = 0;
    private const int Rung = 1;
    private const int Asleep = 2;

    private const int WaitPrivate = 128;
    private const int WakePrivate = 129;
    private static readonly nint Futex = RuntimeInformation.ProcessArchitecture == Architecture.X64 ? 202 : 98;

    /// <summary>The futex word. The array is pinned, because the kernel identifies a futex by its address.</summary>
    private readonly int[] _state = GC.AllocateArray<int>(1, pinned: true);

    /// <summary>
    /// Wakes the sleeping thread. If no thread is sleeping, the next sleep returns immediately. Queue the work before calling
    /// this method.
    /// </summary>
    public void Ring()
    {
        if (Interlocked.Exchange(ref _state[0], Rung) == Asleep)
        {
            Call(WakePrivate, 1, null);
        }
    }

    /// <summary>
    /// Sleeps until another thread calls Ring. Returns immediately if Ring was called since the last sleep. Only one thread may
    /// call this method, and spurious wake-ups are possible.
    /// </summary>
    /// <param name="milliseconds">The longest sleep, or <see cref="Timeout.Infinite"/>.</param>
    public void Sleep(int milliseconds)
    {
        if (Interlocked.CompareExchange(ref _state[0], Asleep, Quiet) == Quiet)
        {
            var longest = new Span(milliseconds / 1000, milliseconds % 1000 * 1_000_000);
            Call(WaitPrivate, Asleep, milliseconds == Timeout.Infinite ? null : &longest);
        }

        // Reset the state before the woken thread checks for work, so that work added after the check triggers another wake-up.
        Interlocked.Exchange(ref _state[0], Quiet);
    }

    private void Call(int operation, int value, Span* longest) =>
        _ = SystemCall(Futex, (int*)Marshal.UnsafeAddrOfPinnedArrayElement(_state, 0), operation, value, longest);

    /// <summary>Calls futex(2). The result can be ignored, because the woken thread always checks for work again.</summary>
    [LibraryImport("libc", EntryPoint = "syscall")]
    private static partial nint SystemCall(nint number, int* address, nint operation, nint value, Span* longest);

    /// <summary>A struct timespec that holds a duration on the monotonic clock.</summary>
    private readonly record struct Span(long Seconds, long Nanoseconds);
}

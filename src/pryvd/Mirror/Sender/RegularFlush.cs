using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Sender;

/// <summary>
/// Flushes every write on both disks within two seconds. That bounds the loss when both machines fail, also on a kernel that
/// passes no syncfs to the mirror.
/// </summary>
internal static class RegularFlush
{
    private const int IntervalMs = 1_500;

    public static void Start(NodeTable nodes, Outbox outbox, ManualResetEventSlim unmounted)
    {
        // The kernel reports a failed writeback once to each descriptor, and the change log must see it too.
        var disk = nodes.Root.File!.Reopen(Posix.Folder);
        Threads.Start("flush", () =>
        {
            nodes.HasFlushedEarlierWrites = Posix.syncfs(disk.Number) == 0;
            for (var (flushed, startedMs) = (0L, Environment.TickCount64); !unmounted.Wait(DelayAfter(startedMs)); )
            {
                startedMs = Environment.TickCount64;
                if (outbox.End is var end && end != flushed)
                {
                    flushed = outbox.Phase is null ? end : outbox.RequestFlush(isAwaited: false);
                    _ = Posix.syncfs(disk.Number);
                }
            }
        });
    }

    /// <summary>A disk that needs longer than the interval gets a pause, so that other programs can use it.</summary>
    private static int DelayAfter(long startedMs) =>
        (int)Math.Max(IntervalMs / 3, IntervalMs - (Environment.TickCount64 - startedMs));
}

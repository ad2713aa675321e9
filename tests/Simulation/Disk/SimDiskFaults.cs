using Pryv.Consensus.Log;

namespace Simulation.Disk;

/// <summary>The faults to inject into a <see cref="SimDisk"/>. By default there are none.</summary>
public sealed class SimDiskFaults
{
    /// <summary>Bytes that can still be allocated.</summary>
    public long FreeBytes { get; set; } = long.MaxValue;

    /// <summary>The n-th flush from now fails, counting file and folder flushes. 0 disables this.</summary>
    public int FailingFlush { get; set; }

    /// <summary>The n-th write from now writes half of its bytes and fails. 0 disables this.</summary>
    public int ShortWrite { get; set; }

    internal void Allocate(string name, long bytes)
    {
        if (bytes > FreeBytes)
        {
            throw new NoRoomException($"Creating {name} failed: no space left on device (simulated).");
        }

        FreeBytes -= bytes;
    }

    internal int BytesWritten(string name, int bytes, long beyondEnd)
    {
        if (beyondEnd > FreeBytes)
        {
            throw new DiskException($"Writing {name} failed: no space left on device (simulated).");
        }

        FreeBytes -= beyondEnd;
        return CountsDown(ShortWrite, remaining => ShortWrite = remaining) ? bytes / 2 : bytes;
    }

    internal bool FlushFails() => CountsDown(FailingFlush, remaining => FailingFlush = remaining);

    private static bool CountsDown(int remaining, Action<int> set)
    {
        set(Math.Max(0, remaining - 1));
        return remaining == 1;
    }
}

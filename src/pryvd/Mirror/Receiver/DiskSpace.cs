using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Receiver;

/// <summary>Compares the free bytes and inodes of a standby's disk with the reserve that is left to the rest of the node.</summary>
internal static class DiskSpace
{
    private const long MaxReserveBytes = 2L << 30;
    private const long MaxReserveInodes = 100_000;

    /// <param name="bytes">The bytes that are about to be written.</param>
    /// <param name="inodes">The files that are about to be created.</param>
    public static bool IsShort(Descriptor folder, double reserves, long bytes = 0, long inodes = 0)
    {
        var disk = folder.StatDisk();
        var neededBytes = reserves * Math.Min(MaxReserveBytes, disk.Blocks * disk.FragmentSize / 20);
        var neededInodes = reserves * Math.Min(MaxReserveInodes, disk.Files / 100);

        // A file system without a limit, such as Btrfs, reports no inodes at all.
        return disk.AvailableBlocks * disk.FragmentSize < neededBytes + Math.Min(bytes, MaxReserveBytes)
            || (disk.Files > 0 && disk.AvailableFiles < neededInodes + inodes);
    }

    public static bool IsCause(Exception? failure) => failure is PosixException { Error: Errno.NoSpace };
}

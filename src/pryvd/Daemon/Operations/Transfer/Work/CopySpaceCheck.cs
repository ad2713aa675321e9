using System.Globalization;
using Pryv.Internal.V1;
using Pryvd.Hosting;

namespace Pryvd.Operations.Work;

/// <summary>Checks whether this node has enough disk space for an instance's data from another node.</summary>
internal static class CopySpaceCheck
{
    /// <summary>Disk space that must remain free for this node's Raft log and cluster state.</summary>
    private const long ReservedBytes = 256L << 20;

    public static DataReply Measure(string folder) => new() { Bytes = DirectoryTree.Size(folder) };

    /// <summary>Whether the disk that contains the folder has enough free space to duplicate the folder.</summary>
    public static bool HasSpaceForCopy(string folder) =>
        new DataDisk(folder) is { IsOutOfInodes: false } disk
        && DirectoryTree.Size(folder) <= disk.AvailableFreeSpace - ReservedBytes;

    /// <summary>Checks that the instance's data fits on the destination disk.</summary>
    /// <param name="source">The node that stores the data.</param>
    /// <param name="folder">Any folder on the destination disk.</param>
    /// <param name="copies">How many copies of the data must fit.</param>
    /// <returns>The disk space needed for all copies, in bytes.</returns>
    /// <exception cref="WorkException">There is not enough space, or the size is unknown.</exception>
    public static async Task<long> RequireAsync(SourceReader source, string folder, int copies, CancellationToken cancel)
    {
        var needed = copies * await SizeAsync(source, cancel);
        Require(needed, folder);
        return needed;
    }

    /// <exception cref="WorkException">The disk of the folder has no space for these bytes.</exception>
    public static void Require(long needed, string folder)
    {
        var free = new DataDisk(folder).AvailableFreeSpace - ReservedBytes;
        if (needed > free)
        {
            throw new WorkException(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"not enough free space: the data needs {needed >> 20} MiB, but only {Math.Max(0, free) >> 20} MiB of disk space is available"
                )
            );
        }

        if (new DataDisk(folder).IsOutOfInodes)
        {
            throw new WorkException("not enough free space: the disk is out of inodes");
        }
    }

    private static async Task<long> SizeAsync(SourceReader source, CancellationToken cancel) =>
        await source.CallAsync(new DataCall { Measure = new() }, cancel) is { HasBytes: true } reply
            ? reply.Bytes
            : throw new WorkException($"node {source.Name} did not report the size of the data");
}

using Pryvd.Hosting;

namespace Pryvd.Agent.Artifacts;

/// <summary>
/// Rejects an artifact that would fill the disk. This protects the instances and the node's log and state, which share the disk.
/// </summary>
/// <param name="folder">
/// The folder to which the artifact is written. Each check looks up again which disk holds this folder.
/// </param>
internal sealed class ArtifactSpaceCheck(string folder)
{
    private const int CheckIntervalBytes = 4 << 20;

    private long _uncheckedBytes;

    /// <exception cref="ArtifactException">Writing this many bytes would leave too little free space.</exception>
    public void Require(long bytes)
    {
        var free = new DriveInfo(folder).AvailableFreeSpace;
        if (free < bytes + FreeSpaceGuard.MinFreeBytes)
        {
            throw new ArtifactException(
                $"No space for {Mebibytes(bytes)} MiB on the disk of {folder}: {Mebibytes(free)} MiB are free, of which "
                    + $"{Mebibytes(FreeSpaceGuard.MinFreeBytes)} MiB are reserved for this node's Raft log and state. Free "
                    + "space on that disk, or lower artifact_space_mb; pryvd will retry."
            )
            {
                IsDiskFull = true,
            };
        }
    }

    /// <summary>Counts bytes that are about to be written, and checks the free space every 4 MiB.</summary>
    /// <exception cref="ArtifactException">Too little free space remains.</exception>
    public void BeforeWrite(int bytes)
    {
        _uncheckedBytes += bytes;
        if (_uncheckedBytes >= CheckIntervalBytes)
        {
            _uncheckedBytes = 0;
            Require(bytes);
        }
    }

    private static long Mebibytes(long bytes) => (bytes + (1 << 20) - 1) >> 20;
}

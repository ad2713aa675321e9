using Pryvd.Hosting;

namespace Pryvd.Agent.Artifacts;

/// <summary>
/// Space that artifacts must leave on their disk. Instances write there, and the node's log and state are on it too. So an artifact that would take the
/// last space is refused, and only that fails.
/// </summary>
/// <param name="folder">The folder that is written to. Its disk is looked up each time.</param>
internal sealed class SpareRoom(string folder)
{
    private const int LookEach = 4 << 20;

    private long _unseen;

    /// <exception cref="ArtifactException">Writing this many bytes would leave too little.</exception>
    public void Require(long bytes)
    {
        var free = new DriveInfo(folder).AvailableFreeSpace;
        if (free < bytes + RoomWatch.Kept)
        {
            throw new ArtifactException(
                $"No room for {Mebibytes(bytes)} MiB on the disk of {folder}: {Mebibytes(free)} MiB are free, and the last {Mebibytes(RoomWatch.Kept)} MiB are left to the log and the state of this node. "
                + "Free some space there, or lower artifact_space_mb; it is tried again.") { IsDiskFull = true };
        }
    }

    /// <summary>Announces bytes that are about to be written. The disk is looked at now and then.</summary>
    /// <exception cref="ArtifactException">Too little is left.</exception>
    public void Take(int bytes)
    {
        _unseen += bytes;
        if (_unseen >= LookEach)
        {
            _unseen = 0;
            Require(bytes);
        }
    }

    private static long Mebibytes(long bytes) => (bytes + (1 << 20) - 1) >> 20;
}

namespace Pryvd.Hosting;

/// <summary>The space and the inodes that the data in a folder can use.</summary>
internal sealed class DataDisk(string folder)
{
    private const long MinFreeInodes = 1_000;
    private const long MaxHistoryFreeInodes = 200_000;

    private readonly DriveInfo _drive = new(folder);

    public string Name => folder;

    public long TotalSize => _drive.TotalSize;

    public long AvailableFreeSpace => _drive.AvailableFreeSpace;

    /// <summary>Whether too few inodes are free for a copy to go on, because the rest is left to the instances.</summary>
    public bool IsOutOfInodes => LacksInodes(MinFreeInodes);

    /// <summary>Whether the history must give way. The receiver of a mirror uses the same limit.</summary>
    public bool IsShortOfInodes => LacksInodes(MaxHistoryFreeInodes);

    /// <summary>A file system without a limit, such as Btrfs, reports no inodes at all.</summary>
    private bool LacksInodes(long reserve) =>
        OperatingSystem.IsLinux()
        && FileSystem.SpaceOf(folder) is var space
        && space.FreeFiles < Math.Min(reserve, space.Files / 50);
}

namespace Pryvd.Model;

/// <summary>
/// Total and free capacity of a disk, in bytes and in inodes. <paramref name="Files"/> is 0 for a file system without a fixed
/// inode limit.
/// </summary>
public readonly record struct DiskSpace(long Bytes, long FreeBytes, long Files, long FreeFiles);

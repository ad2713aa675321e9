namespace Pryvd.Model.Copies;

/// <summary>An amount of disk space, in both of the resources that a disk can run out of.</summary>
internal readonly record struct DataSize(long Bytes, long Inodes)
{
    private const long MaxReserveBytes = 2L << 30;
    private const long MaxReserveInodes = 100_000;

    /// <summary>Stands for the free inodes of a file system without a limit, and leaves room for sums.</summary>
    private const long Unlimited = long.MaxValue / 4;

    public static DataSize FreeOn(DiskSpace disk) => new(disk.FreeBytes, disk.Files > 0 ? disk.FreeFiles : Unlimited);

    public static DataSize UsedOn(DiskSpace disk) => new(disk.Bytes - disk.FreeBytes, disk.Files - disk.FreeFiles);

    /// <summary>The space that a mirror's receiver leaves to the rest of the node. Its other limits are multiples of this.</summary>
    public static DataSize ReserveOf(DiskSpace disk) =>
        new(Math.Min(MaxReserveBytes, disk.Bytes / 20), Math.Min(MaxReserveInodes, disk.Files / 100));

    public static DataSize Min(DataSize a, DataSize b) => new(Math.Min(a.Bytes, b.Bytes), Math.Min(a.Inodes, b.Inodes));

    public static DataSize Max(DataSize a, DataSize b) => new(Math.Max(a.Bytes, b.Bytes), Math.Max(a.Inodes, b.Inodes));

    public static DataSize operator +(DataSize a, DataSize b) => new(a.Bytes + b.Bytes, a.Inodes + b.Inodes);

    public static DataSize operator -(DataSize a, DataSize b) => new(a.Bytes - b.Bytes, a.Inodes - b.Inodes);

    public static DataSize operator *(double factor, DataSize size) =>
        new((long)(factor * size.Bytes), (long)(factor * size.Inodes));

    public bool FitsIn(DataSize room) => Bytes <= room.Bytes && Inodes <= room.Inodes;
}

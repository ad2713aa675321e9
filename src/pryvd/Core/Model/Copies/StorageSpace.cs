namespace Pryvd.Model.Copies;

/// <summary>
/// The space of a component's snapshot storage and of the disk below it. All space of the storage is reserved on the disk, so it
/// has to grow before the instance needs the space.
/// </summary>
/// <param name="Bytes">The size of the storage.</param>
/// <param name="UnallocatedBytes">The part of the free space that Btrfs can still assign to metadata.</param>
public readonly record struct StorageSpace(long Bytes, long FreeBytes, long UnallocatedBytes, long DiskBytes, long DiskFreeBytes)
{
    /// <summary>The space that the storage leaves free on the disk, for the node's log and state.</summary>
    public const long DiskReserveBytes = 256 * Mebibyte;

    private const long Mebibyte = 1 << 20;
    private const long MinHeadroomBytes = 512 * Mebibyte;
    private const long MaxHeadroomBytes = 2_048 * Mebibyte;
    private const long MinUnallocatedBytes = 256 * Mebibyte;
    private const long MinStepBytes = 32 * Mebibyte;
    private const int HeadroomDivisor = 40;

    /// <summary>Shrinking moves data, and the storage cannot grow meanwhile.</summary>
    private const long MaxShrinkBytes = 1_024 * Mebibyte;

    /// <summary>The storage gives unused space back when less than a fifth of the disk is free.</summary>
    private const int ShortageDivisor = 5;

    /// <summary>About as fast as a program can write to the page cache.</summary>
    private const double MaxBytesPerSecond = 2e9;

    /// <summary>The headroom covers the current rate of writes for this long, because growing waits for a busy disk.</summary>
    private const int GrowthSeconds = 4;

    /// <summary>How fast the free space has been falling.</summary>
    public long BytesPerSecond { get; init; }

    /// <summary>The time until the space must be checked again.</summary>
    public TimeSpan CheckInterval =>
        TimeSpan.FromSeconds(GrowthLimit < MinStepBytes ? 1 : Math.Clamp(FreeBytes / MaxBytesPerSecond, 0.1, 1));

    /// <summary>The free space that the storage would give back to a disk that is short of space.</summary>
    public long SpareBytes => Math.Max(0, FreeBytes - (3 * Headroom));

    private long Headroom =>
        Math.Max(Math.Clamp(DiskFreeBytes / HeadroomDivisor, MinHeadroomBytes, MaxHeadroomBytes), GrowthSeconds * BytesPerSecond);

    /// <summary>One step takes at most half of the disk's space, which other instances need as well.</summary>
    private long GrowthLimit => Math.Max(0, DiskFreeBytes - DiskReserveBytes) / 2;

    /// <summary>Returns the size of new storage for the given amount of data.</summary>
    public static long InitialSize(long dataBytes, long diskFreeBytes)
    {
        var headroom = new StorageSpace(0, 0, 0, 0, diskFreeBytes).Headroom;
        return Align(dataBytes + (dataBytes / 8) + MinUnallocatedBytes + (headroom * 3 / 2));
    }

    /// <summary>Returns the size that the storage should have now.</summary>
    public long NextSize()
    {
        var wantedFree = Headroom * 3 / 2;
        if (FreeBytes < Headroom || UnallocatedBytes < MinUnallocatedBytes)
        {
            var step = Math.Min(Math.Max(wantedFree - FreeBytes, MinUnallocatedBytes), GrowthLimit);
            return step < MinStepBytes ? Bytes : Align(Bytes + step);
        }

        var isWasteful = SpareBytes > 0 && DiskFreeBytes < DiskBytes / ShortageDivisor;
        return isWasteful ? Align(Bytes - Math.Min(FreeBytes - wantedFree, MaxShrinkBytes)) : Bytes;
    }

    private static long Align(long bytes) => bytes / Mebibyte * Mebibyte;
}

using Pryvd.Model.Components;

namespace Pryvd.Model.Copies;

/// <summary>
/// Finds the instances whose data has used up a disk's space during the last day. They give up their history and their standby
/// before their neighbours do. This class has no clock.
/// </summary>
internal sealed class DataGrowth
{
    private static readonly TimeSpan HalfWindow = TimeSpan.FromHours(12);

    private Dictionary<InstanceId, Entry> _entries = [];
    private TimeSpan _shiftedAt;

    /// <param name="sizes">The measured data on the disk.</param>
    /// <returns>Nothing for an instance that has the disk to itself.</returns>
    public IReadOnlySet<InstanceId> Observe(IReadOnlyDictionary<InstanceId, DataSize> sizes, DiskSpace disk, TimeSpan now)
    {
        // A shortage must not forget its cause, however long it lasts.
        var shifts = now - _shiftedAt >= HalfWindow && !CopyPolicy.IsShortForHistory(disk.FreeBytes, disk.Bytes);
        _shiftedAt = shifts ? now : _shiftedAt;
        _entries = sizes.ToDictionary(
            item => item.Key,
            item => Advance(_entries.GetValueOrDefault(item.Key), item.Value, shifts)
        );

        var (free, reserve) = (DataSize.FreeOn(disk), DataSize.ReserveOf(disk));
        var countsInodes = reserve.Inodes > 0 && (double)free.Inodes / reserve.Inodes < (double)free.Bytes / reserve.Bytes;
        var growth = sizes.ToDictionary(item => item.Key, item => AmountOf(item.Value - _entries[item.Key].SmallestOfWindow));
        var threshold = Math.Max(AmountOf(reserve), growth.Values.DefaultIfEmpty().Max() / 2);
        return growth.Keys.Where(instance => sizes.Count > 1 && growth[instance] > threshold).ToHashSet();

        long AmountOf(DataSize size) => countsInodes ? size.Inodes : size.Bytes;
    }

    private static Entry Advance(Entry? entry, DataSize size, bool shifts)
    {
        entry ??= new Entry(size, size);
        entry = shifts ? new Entry(entry.SmallestOfHalf, size) : entry;
        return new Entry(DataSize.Min(entry.SmallestOfWindow, size), DataSize.Min(entry.SmallestOfHalf, size));
    }

    private sealed record Entry(DataSize SmallestOfWindow, DataSize SmallestOfHalf);
}

using Pryvd.Model.Copies;

namespace Pryvd.Tests.Operations;

/// <summary>Snapshot storage grows before its instance needs the space, and never takes the last space of the disk.</summary>
public sealed class StorageSpaceTests
{
    private const long Mebibyte = 1 << 20;
    private const long Gibibyte = 1 << 30;

    /// <summary>Each growth takes a second, during which the instance keeps writing.</summary>
    [Theory]
    [InlineData(10, 1)]
    [InlineData(10, 200)]
    [InlineData(40, 400)]
    [InlineData(2_000, 1_000)]
    public void An_instance_can_fill_nearly_the_whole_disk(int diskGibibytes, int mebibytesPerSecond)
    {
        var (disk, rate) = (diskGibibytes * Gibibyte, mebibytesPerSecond * Mebibyte);
        var (size, used) = (StorageSpace.InitialSize(0, disk), 0L);
        while (used <= size)
        {
            var space = Space(size, used, disk) with { BytesPerSecond = used == 0 ? 0 : rate };
            var next = space.NextSize();
            used += (long)(rate * (next > size ? 1 : space.CheckInterval.TotalSeconds));
            size = used <= size ? next : size;
            Assert.InRange(size, 0, disk - StorageSpace.DiskReserveBytes);
        }

        Assert.InRange(disk - size, StorageSpace.DiskReserveBytes, StorageSpace.DiskReserveBytes + (64 * Mebibyte) + (4 * rate));
    }

    [Fact]
    public void The_size_settles_and_unused_space_returns_only_to_a_disk_that_needs_it()
    {
        var random = new Random(1);
        for (var round = 0; round < 2_000; round++)
        {
            var disk = random.NextInt64(3, 300) * Gibibyte;
            var size = random.NextInt64(Gibibyte, disk - Gibibyte) / Mebibyte * Mebibyte;
            var (used, initial) = (random.NextInt64(size), size);
            for (var steps = 0; Space(size, used, disk).NextSize() is var next && next != size; size = next)
            {
                Assert.True(
                    ++steps < 1_000 && next > used,
                    $"{used} bytes in {initial} on {disk} reach {next} after {steps} steps"
                );
            }

            Assert.True(size >= initial || disk - initial < disk / 5, $"{initial} bytes shrank on a disk of {disk}");
            Assert.True(disk - size >= disk / 5 || size - used <= 6 * Gibibyte, $"{size - used} bytes are unused on a full disk");
        }
    }

    [Fact]
    public void Storage_with_free_space_for_data_still_grows_for_metadata()
    {
        var space = Space(20 * Gibibyte, 10 * Gibibyte, 100 * Gibibyte) with { UnallocatedBytes = Mebibyte };
        Assert.True(space.NextSize() > space.Bytes);
    }

    private static StorageSpace Space(long size, long used, long disk) => new(size, size - used, size - used, disk, disk - size);
}

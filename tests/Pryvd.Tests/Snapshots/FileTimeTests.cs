using Pryvd.Backup.Snapshots;
using Pryvd.Snapshots;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Snapshots;

public sealed class FileTimeTests
{
    [Theory]
    [InlineData(1902)]
    [InlineData(1969)]
    [InlineData(2026)]
    [InlineData(2263)]
    [InlineData(2300)]
    [InlineData(2446)]
    public void A_copied_file_keeps_its_time(int year)
    {
        using var folder = new TemporaryFolder();
        var (source, copy) = (Directory.CreateDirectory(folder.In("source")), Directory.CreateDirectory(folder.In("copy")));
        File.WriteAllText($"{source}/photo", "data");
        File.SetLastWriteTimeUtc($"{source}/photo", new DateTime(year, 1, 1, 0, 0, 0, 250, DateTimeKind.Utc));

        var tree = new TreeCopy(source.FullName, copy.FullName, DateTimeOffset.UtcNow, readAt: null)
        {
            UsesHardLinks = false,
            MinFreeBytes = 0,
        };
        tree.Update(isFrozen: false, CancellationToken.None);

        Assert.Equal(File.GetLastWriteTimeUtc($"{source}/photo"), File.GetLastWriteTimeUtc($"{copy}/photo"));
    }

    [Theory]
    [InlineData(1601, 1901)]
    [InlineData(2300, 2300)]
    [InlineData(9999, 2486)]
    public void A_time_outside_the_range_becomes_the_nearest_one(int year, int expected)
    {
        var seconds = new DateTimeOffset(year, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeSeconds();

        Assert.Equal(expected, FileTime.ToDate(FileTime.Pack(seconds, 999_999_999)).Year);
    }

    [Fact]
    public void A_stored_time_keeps_its_meaning() => Assert.Equal((1_700_000_000, 5), FileTime.Unpack(1_700_000_000_000_000_005));
}

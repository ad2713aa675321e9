using Pryvd.Health;
using Pryvd.Model;

namespace Pryvd.Tests.Health;

/// <summary>M14: a disk that is filling up is detected before it is full.</summary>
public sealed class DiskRoomTests
{
    private const long Gibibyte = 1L << 30;

    [Theory]
    [InlineData(100, 50.0, TroubleKind.None)]
    [InlineData(100, 9.0, TroubleKind.DiskFilling)]
    [InlineData(100, 0.01, TroubleKind.DiskFull)]
    [InlineData(10_000, 11.0, TroubleKind.None)]
    [InlineData(10_000, 9.0, TroubleKind.DiskFilling)]
    public void What_is_free_says_whether_a_disk_is_short_of_room(long size, double free, TroubleKind kind) =>
        Assert.Equal(kind, DiskRoom.Unknown.Then(Space(size, free), TimeSpan.Zero).Kind);

    [Theory]
    [InlineData(100_000)]
    [InlineData(900)]
    public void A_disk_that_takes_no_more_files_is_full(long files) =>
        Assert.Equal(TroubleKind.DiskFull, DiskRoom.Unknown.Then(new DiskSpace(Gibibyte, Gibibyte / 2, files, 0), TimeSpan.Zero).Kind);

    [Fact]
    public void The_time_that_is_left_follows_from_the_pace_and_a_steady_pace_warns_in_time()
    {
        var room = DiskRoom.Unknown;
        for (var minute = 0; minute <= 60; minute++)
        {
            Assert.Equal(minute < 50 ? TroubleKind.None : TroubleKind.DiskFilling, room.Then(Space(100, 40 - (minute / 10.0)), TimeSpan.FromMinutes(minute)).Kind);
            room = room.Then(Space(100, 40 - (minute / 10.0)), TimeSpan.FromMinutes(minute));
        }

        Assert.Equal(340, room.FullIn!.Value.TotalMinutes, 1.0);
        Assert.Contains("at the current rate it is full in 5 h. Most of it: db/0 50 GiB.", room.Trouble("n4", "db/0 50 GiB")!.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void It_is_well_again_only_when_clearly_more_is_free()
    {
        var full = DiskRoom.Unknown.Then(Space(100, 9.9), TimeSpan.Zero);
        Assert.Equal(TroubleKind.DiskFilling, full.Then(Space(100, 10.5), TimeSpan.FromSeconds(2)).Kind);
        Assert.Equal(TroubleKind.None, full.Then(Space(100, 13), TimeSpan.FromSeconds(2)).Kind);
    }

    private static DiskSpace Space(long size, double free) => new(size * Gibibyte, (long)(free * Gibibyte), 0, 0);
}

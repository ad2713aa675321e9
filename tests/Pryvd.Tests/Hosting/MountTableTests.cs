using Pryvd.Hosting;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Hosting;

public sealed class MountTableTests
{
    [Theory]
    [InlineData("/no/homes/db/0", "/no/homes/db/0")]
    [InlineData("/no/homes/db/0/a/b", "/no/homes/db/0/a/b")]
    [InlineData(@"/no/homes/db/0/my\040share\134", @"/no/homes/db/0/my share\")]
    [InlineData("/no/homes", null)]
    [InlineData("/no/homes/db/0.standby", null)]
    public void A_mount_counts_if_it_is_at_or_below_the_folder(string point, string? found) =>
        Assert.Equal(found, Table(point).FindIn("/no/homes/db/0/"));

    [Fact]
    public void Links_above_the_folder_are_followed_and_a_link_in_its_place_is_not()
    {
        using var folder = new TemporaryFolder();
        var share = Directory.CreateDirectory(folder.In("disk/homes/0/share")).FullName;
        Directory.CreateSymbolicLink(folder.In("data"), "disk");
        Directory.CreateSymbolicLink(folder.In("disk/homes/link"), "0");

        Assert.Equal(share, Table(share).FindIn(folder.In("data/homes/0")));
        Assert.Null(Table(share).FindIn(folder.In("data/homes/link")));
    }

    private static MountTable Table(string point) => new([$"36 35 98:0 /mnt {point} rw,noatime master:1 - ext4 /dev/root rw"]);
}

using Pryvd.Hosting;

namespace Pryvd.Tests.Backup;

public sealed class MountAliasTests
{
    private static readonly MountTable Mounts = new([
        "1 0 8:1 / / rw - ext4 /dev/sda1 rw",
        "2 1 8:2 / /absent/disk rw - ext4 /dev/sda2 rw",
        @"3 1 8:2 /homes/shop/0/my\040files /absent/share rw - ext4 /dev/sda2 rw",
        "4 2 0:60 / /absent/disk/homes/blog/0 rw - fuse.pryvd pryvd rw",
        "5 1 0:60 /files /absent/mirrored rw - fuse.pryvd pryvd rw",
    ]);

    [Theory]
    [InlineData("/absent/share/backups", "/absent/disk/homes/shop/0/my files/backups/")]
    [InlineData("/absent/share", "/absent/disk/homes/shop/0/my files/")]
    [InlineData("/absent/mirrored/backups", "/absent/disk/homes/blog/0/files/backups/")]
    public void A_folder_behind_a_bind_mount_is_found_at_its_source(string folder, string source) =>
        Assert.Equal([source, $"{folder}/"], Mounts.AliasesOf(folder));

    [Fact]
    public void A_folder_on_another_disk_has_no_alias() =>
        Assert.Equal(["/absent/shared/backups/"], Mounts.AliasesOf("/absent/shared/backups"));
}

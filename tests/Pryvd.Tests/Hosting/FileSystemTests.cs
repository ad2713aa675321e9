using Pryvd.Guard;
using Pryvd.Hosting;
using Pryvd.Tests.Store;

namespace Pryvd.Tests.Hosting;

/// <summary>M14: errors name the mount whose options prevent the node from working.</summary>
public sealed class FileSystemTests
{
    private static readonly string[] Mounts =
    [
        "22 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw,errors=remount-ro",
        "40 22 8:2 / /var rw,nosuid,noexec shared:2 - ext4 /dev/sda2 ro",
        "41 22 8:3 / /var/my\\040data rw - ext4 /dev/sda3 rw",
    ];

    [Theory]
    [InlineData("/var/lib/pryvd", "/var", true, true)]
    [InlineData("/var/my data/x", "/var/my data", false, false)]
    [InlineData("/variable", "/", false, false)]
    public void The_innermost_mount_applies_together_with_the_options_of_its_file_system(
        string path,
        string point,
        bool isReadOnly,
        bool isNoExec
    ) => Assert.Equal(new FileSystem.Mount(point, isReadOnly, isNoExec), FileSystem.Find(Mounts, path));

    [SmallDiskFact]
    public void A_mount_with_noexec_or_read_only_is_named_instead_of_a_guess_about_permissions()
    {
        using var folder = new Folder();
        var executable = Path.Combine(folder.Path, "program");
        SmallDisk.Run("mount", "-t", "tmpfs", "-o", "noexec", "tmpfs", folder.Path);
        try
        {
            File.WriteAllText(executable, "#!/bin/sh\n");
            File.SetUnixFileMode(executable, UnixFileMode.UserRead | UnixFileMode.UserExecute);
            Assert.Contains(
                $"{folder.Path} is mounted with noexec",
                Assert.Throws<GuardException>(() => ExecutableCheck.Require(executable, user: null)).Message
            );

            SmallDisk.Run("mount", "-o", "remount,ro", folder.Path);
            Assert.Contains(
                $"{folder.Path} is mounted read-only",
                Assert.Throws<StartupException>(() => DataFolderLock.Acquire(folder.Path)).Message
            );
        }
        finally
        {
            SmallDisk.Run("umount", "--lazy", folder.Path);
        }
    }
}

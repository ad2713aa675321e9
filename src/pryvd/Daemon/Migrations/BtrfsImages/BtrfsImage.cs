using Pryvd.Hosting;

namespace Pryvd.Agent.Storage;

/// <summary>
/// A Btrfs file system in a file. All blocks of the file are reserved, so a full disk cannot make its writes fail. All methods
/// need the privileges of root, and throw <see cref="IOException"/> on failure.
/// </summary>
internal sealed class BtrfsImage(string file)
{
    /// <summary>
    /// With nodatacow, files are overwritten in place between snapshots, which databases need. Discards would release the
    /// reserved blocks.
    /// </summary>
    private const string Options = "loop,noatime,nodatacow,nodiscard,user_subvol_rm_allowed";

    public static void Unmount(string folder) => RunForAllPrograms(folder, "umount", "--", folder);

    public void Mount(string folder)
    {
        RunForAllPrograms(folder, "mount", "-t", "btrfs", "-o", Options, "--", file, folder);
        if (!Subvolumes.IsSubvolume(folder))
        {
            throw new IOException($"{file} was mounted, but {folder} does not show it.");
        }

        // Direct I/O keeps the data from being cached twice. Some disks do not support it.
        _ = SystemTool.TryRun("losetup", "--direct-io=on", LoopDevice());
    }

    /// <summary>
    /// Runs mount or umount so that the daemon and the container engine see the result. The guard's systemd unit has a mount
    /// namespace that receives the mounts of the machine, but does not pass on its own.
    /// </summary>
    private static void RunForAllPrograms(string folder, params string[] command)
    {
        var parent = Path.GetDirectoryName(folder)!;
        var isOfMachine =
            FileSystem.ReceivesMounts(parent)
            && FileStat
                .FromPath(MountTable.RealPath(parent))!
                .IsSameFile(FileStat.FromPath($"/proc/1/root{MountTable.RealPath(parent)}"));
        SystemTool.Run(isOfMachine ? ["nsenter", "--target=1", "--mount", "--", .. command] : command);
    }

    private string LoopDevice() =>
        SystemTool.Run("losetup", "--noheadings", "--output", "NAME", "--associated", file).Split('\n')
            is [{ Length: > 0 } device]
            ? device
            : throw new IOException($"{file} is not attached to exactly one loop device.");
}

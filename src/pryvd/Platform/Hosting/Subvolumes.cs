using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Pryvd.Hosting;

/// <summary>
/// Btrfs subvolumes: folders that the kernel can snapshot atomically. Snapshots are writable, so that they can be renamed and
/// deleted like any other folder.
/// </summary>
[SupportedOSPlatform("linux")]
internal static class Subvolumes
{
    // The ioctl request codes from linux/btrfs.h. Each request takes a struct of 4,096 bytes.
    private const uint SnapshotRequest = 0x50009401;
    private const uint CreateRequest = 0x5000940e;
    private const uint DeleteRequest = 0x5000940f;
    private const uint SyncRequest = 0x9408;
    private const uint ListChildrenRequest = 0xd000943d;
    private const int ArgumentBytes = 4_096;
    private const int ChildCountOffset = 4_088;

    /// <summary>The inode number of the top folder of every subvolume.</summary>
    private const ulong RootInode = 256;

    public static bool IsSubvolume(string folder) =>
        FileStat.FromPath(folder) is { IsFolder: true, Inode: RootInode } && FileSystem.KindOf(folder) == FileSystemKind.Btrfs;

    /// <summary>Like <see cref="DurableFile.CreateFolder"/>, but a new folder on Btrfs is a subvolume.</summary>
    /// <remarks>If the parent folder does not exist yet, an ordinary folder is created instead of a subvolume.</remarks>
    public static void CreateFolder(string folder)
    {
        TryCreate(folder);
        DurableFile.CreateFolder(folder);
    }

    /// <summary>Creates an empty subvolume that only its owner can enter.</summary>
    /// <returns>False if the path exists, or its parent is not a folder on Btrfs.</returns>
    public static bool TryCreate(string folder)
    {
        if (Path.Exists(folder) || !TryRequest(CreateRequest, folder, source: null))
        {
            return false;
        }

        File.SetUnixFileMode(folder, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        return true;
    }

    /// <summary>
    /// Whether a Btrfs snapshot would contain everything in the folder. Snapshots omit nested mounts and subvolumes.
    /// </summary>
    public static bool CanSnapshot(string folder)
    {
        using var source = Libc.Open(folder, Libc.CloseOnExec);
        return IsSubvolume(folder) && MountTable.Read().FindIn(folder) is null && !MayHaveChildren(source);
    }

    /// <summary>Creates a crash-consistent snapshot. The folder may be in use.</summary>
    /// <param name="to">A path that does not exist, on the same file system.</param>
    /// <returns>False if the snapshot would be incomplete, or if the kernel refuses.</returns>
    public static bool TrySnapshot(string folder, string to)
    {
        using var source = Libc.Open(folder, Libc.CloseOnExec);
        if (!CanSnapshot(folder) || !TryRequest(SnapshotRequest, to, source))
        {
            return false;
        }

        if (MayHaveChildren(source))
        {
            DirectoryTree.Delete(to);
            return false;
        }

        return true;
    }

    /// <summary>Deletes a subvolume in one step. This needs CAP_SYS_ADMIN or the mount option user_subvol_rm_allowed.</summary>
    /// <returns>False if nothing was deleted.</returns>
    public static bool TryDelete(string folder) => IsSubvolume(folder) && TryRequest(DeleteRequest, folder, source: null);

    /// <summary>Makes Btrfs begin to free the blocks of deleted subvolumes now. By itself, it waits for up to a minute.</summary>
    /// <returns>False if the folder is not on Btrfs.</returns>
    public static bool StartReclaim(string folder)
    {
        using var handle = Libc.Open(folder, Libc.CloseOnExec);
        return FileSystem.KindOf(handle) == FileSystemKind.Btrfs && Libc.Ioctl(handle, SyncRequest, []) == 0;
    }

    /// <summary>Waits until the free space shows what deleted subvolumes have released, or stops growing.</summary>
    public static async Task ReclaimAsync(string folder, TimeProvider clock, CancellationToken cancel)
    {
        const int maxSeconds = 60;
        var (disk, previous) = (new DriveInfo(folder), -1L);
        for (var second = 0; second < maxSeconds && StartReclaim(folder) && disk.AvailableFreeSpace > previous; second++)
        {
            previous = disk.AvailableFreeSpace;
            await Task.Delay(TimeSpan.FromSeconds(1), clock, cancel);
        }
    }

    private static bool MayHaveChildren(SafeFileHandle subvolume)
    {
        var argument = new byte[ArgumentBytes];
        return Libc.Ioctl(subvolume, ListChildrenRequest, argument) != 0 || argument[ChildCountOffset] > 0;
    }

    /// <summary>Sends a Btrfs ioctl request, with a struct btrfs_ioctl_vol_args, to the parent folder of the path.</summary>
    private static bool TryRequest(uint request, string path, SafeFileHandle? source)
    {
        using var parent = Libc.Open(Path.GetDirectoryName(Path.GetFullPath(path))!, Libc.CloseOnExec);
        if (FileSystem.KindOf(parent) != FileSystemKind.Btrfs)
        {
            return false;
        }

        var argument = new byte[ArgumentBytes];
        MemoryMarshal.Write(argument, (long)(source?.DangerousGetHandle() ?? 0));
        Encoding.UTF8.GetBytes(Path.GetFileName(path), argument.AsSpan(sizeof(long)));
        return Libc.Ioctl(parent, request, argument) == 0;
    }
}

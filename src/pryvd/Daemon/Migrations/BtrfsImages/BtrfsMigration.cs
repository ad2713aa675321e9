using System.Security.Cryptography;
using System.Text;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Snapshots;

namespace Pryvd.Agent.Storage;

/// <summary>
/// Moves the folder that holds all instance data on a node (<c>homes</c>) to a new Btrfs file system, on a disk or in an image
/// file. The old folder is deleted only after the copy has been verified and mounted in its place. All methods throw
/// <see cref="IOException"/> on failure.
/// </summary>
/// <param name="paths">The paths in pryvd's data folder. The caller must hold the lock on that folder.</param>
/// <param name="device">An empty disk or partition, or null for an image file.</param>
/// <param name="imageBytes">The size of the image file.</param>
internal sealed class BtrfsMigration(AgentPaths paths, string? device, long imageBytes)
{
    public const string SystemFstab = "/etc/fstab";

    /// <summary>
    /// Spare space in bytes. This much is reserved for Btrfs metadata, and this much stays free on the underlying disk for the
    /// node's log and state.
    /// </summary>
    private const long SpareBytes = 256L << 20;

    private const int MaxNamedProcesses = 5;

    /// <summary>
    /// Mount options for the Btrfs file system. With nodatacow, files are overwritten in place between snapshots, which databases
    /// need. The systemd options ensure that if the mount fails, the machine still boots but pryvd does not start.
    /// </summary>
    private const string Options =
        "noatime,nodatacow,user_subvol_rm_allowed,nofail,x-systemd.required-by=pryvd.service,x-systemd.before=pryvd.service,"
        + "x-systemd.before=pryvd-guard.service";

    /// <summary>
    /// Mount options for an image file. Discards are disabled, because they would release the image's reserved space on the
    /// underlying disk.
    /// </summary>
    private const string ImageOptions = "loop,nodiscard,X-fstrim.notrim";

    private readonly string _uuid = new Guid(RandomNumberGenerator.GetBytes(16)).ToString();

    public string Fstab { get; init; } = SystemFstab;

    public Action<string> ReportProgress { get; init; } = _ => { };

    /// <summary>The disk or image file on which the file system is created.</summary>
    public string Storage => device ?? $"{paths.Homes}.img";

    private string NewMount => $"{paths.Homes}.btrfs";

    private string PreviousHomes => $"{paths.Homes}.before-btrfs";

    private string MountOptions => device is null ? $"{ImageOptions},{Options}" : Options;

    /// <summary>Checks the preconditions of the migration without changing anything.</summary>
    public void Check()
    {
        Require(Libc.EffectiveUser() == 0, "Only root can create and mount a file system. Run the command with sudo.");
        Require(
            !Directory.Exists(PreviousHomes),
            FileSystem.KindOf(paths.Homes) == FileSystemKind.Btrfs
                ? $"The instances' data folders are on Btrfs, but their previous copy remains. Delete {PreviousHomes}."
                : $"An earlier attempt was interrupted, and the instances' data folders are in {PreviousHomes}. Remove "
                    + $"the line for {paths.Homes} from {Fstab} if there is one, run 'mv -T {PreviousHomes} {paths.Homes}', "
                    + "and try again."
        );
        DurableFile.CreateFolder(paths.Homes);
        Require(FileSystem.KindOf(paths.Homes) != FileSystemKind.Btrfs, $"{paths.Homes} is already on Btrfs.");
        Require(
            FileStat.FromPath(paths.Homes)!.IsFolder && MountTable.Read().FindIn(paths.Homes) is null,
            $"{paths.Homes} is a link or a mount point, or contains a mount point. Move its content to a plain folder first."
        );
        Require(
            !ReadFstab().Split('\n').Any(MountsHomes),
            $"{Fstab} already has a line for {paths.Homes}. Mount that file system, or remove the line."
        );
        Require(
            !Path.Exists(NewMount) && (device is not null || !Path.Exists(Storage)),
            $"An earlier attempt has left {NewMount} or {paths.Homes}.img behind. The instances' data folders were not "
                + "changed. Unmount and delete the leftovers, and try again."
        );
        RequireUnused();
        CheckStorage();
    }

    public void Run(CancellationToken cancel)
    {
        Format();
        try
        {
            DurableFile.CreateFolder(NewMount);
            SystemTool.Run("mount", "-t", "btrfs", "-o", MountOptions, "--", Storage, NewMount);
            try
            {
                Copy(cancel);
            }
            finally
            {
                SystemTool.Run("umount", "--", NewMount);
                Directory.Delete(NewMount);
            }

            Switch();
        }
        catch
        {
            // Removes the new file system only if it is not mounted and the old data folder is back in its original place.
            if (!Directory.Exists(PreviousHomes) && MountTable.Read().FindIn(NewMount) is null)
            {
                Discard();
            }

            throw;
        }

        ReportProgress("Deleting the previous copy.");
        CopyStore.Delete(PreviousHomes);
    }

    private static void Require(bool condition, string error)
    {
        if (!condition)
        {
            throw new IOException(error);
        }
    }

    /// <summary>Escapes white space, backslashes and '#' in a path, as fstab requires.</summary>
    private static string Escape(string path) =>
        string.Concat(
            path.Select(letter =>
                letter is <= ' ' or '\\' or '#' ? $"\\{Convert.ToString(letter, 8).PadLeft(3, '0')}" : $"{letter}"
            )
        );

    private string ReadFstab() => File.Exists(Fstab) ? File.ReadAllText(Fstab) : "";

    private bool MountsHomes(string fstabLine) =>
        fstabLine.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries) is [[not '#', ..], var point, ..]
        && point == Escape(paths.Homes);

    private void RequireUnused()
    {
        var users = FolderUsers.Find(paths.Homes).Take(MaxNamedProcesses).ToList();
        Require(
            users.Count == 0,
            $"Processes are still using {paths.Homes}: {string.Join(", ", users)}. "
                + "Start the daemon, move or stop the instances of this node, stop the daemon, and try again."
        );
    }

    private void CheckStorage()
    {
        SystemTool.Run("mkfs.btrfs", "--version");
        if (device is not null)
        {
            using var parent = DiskFolder.Open(Path.GetDirectoryName(device)!);
            const uint blockDevice = 0x6000;
            Require(
                (parent.Stat(Path.GetFileName(device))?.Mode & DiskEntry.KindBits) == blockDevice,
                $"{device} is not a disk or partition. 'lsblk' lists them."
            );

            // blkid succeeds if it recognizes the content of the disk.
            Require(
                SystemTool.TryRun("blkid", "--probe", device).ExitCode != 0,
                $"{device} already has a file system or a partition table, and was not changed. Use an empty disk. If its "
                    + $"data is not needed, 'wipefs --all {device}' empties it."
            );
            return;
        }

        var needed = DirectoryTree.Size(paths.Homes) + SpareBytes;
        Require(
            imageBytes >= needed,
            $"The image needs at least {Quantities.FormatApproximateSize(needed)}. Use a larger --size."
        );
        var free = Math.Max(0, new DriveInfo(paths.Data).AvailableFreeSpace - SpareBytes);
        Require(
            imageBytes <= free,
            $"The disk of {paths.Data} has space for an image of {Quantities.FormatApproximateSize(free)} at most. "
                + "Use a smaller --size, or another disk with --device."
        );
    }

    /// <summary>
    /// Creates the file system. An image file is fully preallocated, so that its writes cannot fail when the underlying disk
    /// fills up.
    /// </summary>
    private void Format()
    {
        ReportProgress($"Creating a Btrfs file system on {Storage}.");
        if (device is not null)
        {
            // Without --force, mkfs refuses a disk that is in use or has a file system or a partition table.
            SystemTool.Run("mkfs.btrfs", "--quiet", "--uuid", _uuid, "--label", "pryvd-homes", device);
            return;
        }

        var options = PrivateFile.WriteOptions(FileMode.CreateNew, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        new FileStream(Storage, options).Dispose();
        try
        {
            using (var image = File.OpenHandle(Storage, FileMode.Open, FileAccess.ReadWrite))
            {
                Require(Libc.Allocate(image, 0, imageBytes) == 0, $"The space for {Storage} could not be reserved.");
            }

            SystemTool.Run("mkfs.btrfs", "--quiet", "--nodiscard", "--uuid", _uuid, Storage);
            DurableFile.Flush(paths.Data);
        }
        catch (IOException)
        {
            Discard();
            throw;
        }
    }

    /// <summary>Removes the new Btrfs file system that this migration created.</summary>
    private void Discard()
    {
        if (Directory.Exists(NewMount))
        {
            Directory.Delete(NewMount);
        }

        if (device is null)
        {
            File.Delete(Storage);
        }
        else
        {
            SystemTool.Run("wipefs", "--all", "--quiet", device);
        }
    }

    private void Copy(CancellationToken cancel)
    {
        CopyStore.Delete(paths.SnapshotReferences);
        var folders = CopyCatalog
            .ComponentFolders(paths)
            .SelectMany(Directory.GetDirectories)
            .Where(folder => FileStat.FromPath(folder)!.IsFolder)
            .Select(folder => Path.GetRelativePath(paths.Homes, folder))
            .ToList();
        foreach (var folder in folders.Where(HomesCopy.IsHome))
        {
            DurableFile.CreateFolder(Path.GetDirectoryName($"{NewMount}/{folder}")!);
            Subvolumes.CreateFolder($"{NewMount}/{folder}");
        }

        ReportProgress($"Copying and verifying {Quantities.FormatApproximateSize(DirectoryTree.Size(paths.Homes))}.");
        using (var copy = new HomesCopy(paths.Homes, NewMount))
        {
            copy.RunPass(cancel);
            Require(
                copy.RunPass(cancel),
                $"The copy differs from {paths.Homes}, which was not changed. Make sure that nothing writes to that "
                    + "folder, and check the disk."
            );
        }

        folders.ForEach(folder => HomesCopy.CopyRetentionRecord($"{paths.Homes}/{folder}", $"{NewMount}/{folder}"));
        DurableFile.FlushAll(NewMount);
        RequireUnused();
    }

    /// <summary>
    /// Replaces the old folder with the mount of the new file system. The old folder is renamed before fstab is changed.
    /// Otherwise, after a crash between the two steps, instances could write to the old folder, and the mount would hide their
    /// data at the next boot.
    /// </summary>
    private void Switch()
    {
        var before = ReadFstab();
        var source = device is null ? Escape(Storage) : $"UUID={_uuid}";
        var separator = before.Length == 0 || before.EndsWith('\n') ? "" : "\n";
        CopyStore.Rename(paths.Homes, PreviousHomes);
        try
        {
            DurableFile.CreateFolder(paths.Homes);
            WriteFstab($"{before}{separator}{source} {Escape(paths.Homes)} btrfs {MountOptions} 0 0\n");
            SystemTool.Run("mount", "--fstab", Fstab, "--target", paths.Homes);
            Require(FileSystem.KindOf(paths.Homes) == FileSystemKind.Btrfs, $"{Storage} could not be mounted at {paths.Homes}.");
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            if (ReadFstab() != before)
            {
                WriteFstab(before);
            }

            Directory.Delete(paths.Homes);
            CopyStore.Rename(PreviousHomes, paths.Homes);
            throw;
        }

        if (Fstab == SystemFstab && Directory.Exists("/run/systemd/system"))
        {
            SystemTool.Run("systemctl", "daemon-reload");
        }
    }

    private void WriteFstab(string content)
    {
        const UnixFileMode readable =
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead;
        var exists = File.Exists(Fstab);
        var file = (exists ? File.ResolveLinkTarget(Fstab, returnFinalTarget: true)?.FullName : null) ?? Fstab;
        var mode = exists ? File.GetUnixFileMode(file) : readable;
        DurableFile.Write(file, Encoding.UTF8.GetBytes(content), mode, temporary => File.SetUnixFileMode(temporary, mode));
    }
}

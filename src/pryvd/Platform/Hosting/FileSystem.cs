using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;
using Pryvd.Model;

namespace Pryvd.Hosting;

/// <summary>Information about the file system that contains a path.</summary>
[SupportedOSPlatform("linux")]
internal static class FileSystem
{
    // Offsets in struct statvfs, which has the same layout on every 64-bit Linux.
    private const int RecordBytes = 112;
    private const int FragmentOffset = 8;
    private const int BlocksOffset = 16;
    private const int AvailableOffset = 32;
    private const int FilesOffset = 40;
    private const int AvailableFilesOffset = 56;

    private const string Mounts = "/proc/self/mountinfo";
    private const int MountPointField = 4;
    private const int OptionsField = 5;

    /// <summary>Returns the size and the free space, excluding the blocks that are reserved for root.</summary>
    /// <exception cref="IOException">statvfs failed.</exception>
    public static DiskSpace SpaceOf(string path)
    {
        var record = new byte[RecordBytes];
        if (Libc.Statvfs(path, record) != 0)
        {
            throw new IOException($"The file system of {path} could not be read: {Libc.LastError()}.");
        }

        var block = Number(FragmentOffset);
        return new DiskSpace(
            block * Number(BlocksOffset),
            block * Number(AvailableOffset),
            Number(FilesOffset),
            Number(AvailableFilesOffset)
        );

        long Number(int offset) => MemoryMarshal.Read<long>(record.AsSpan(offset));
    }

    /// <summary>Returns <see cref="FileSystemKind.Other"/> if the folder cannot be opened.</summary>
    public static FileSystemKind KindOf(string folder)
    {
        using var handle = Libc.Open(folder, Libc.PathOnly | Libc.CloseOnExec);
        return KindOf(handle);
    }

    public static FileSystemKind KindOf(SafeFileHandle file)
    {
        var record = new byte[2 * RecordBytes];
        if (file.IsInvalid || Libc.Statfs(file, record) != 0)
        {
            return FileSystemKind.Other;
        }

        // The magic numbers are from linux/magic.h.
        return MemoryMarshal.Read<uint>(record) switch
        {
            0x9123683e => FileSystemKind.Btrfs,
            0x58465342 => FileSystemKind.Xfs,
            0x65735546 => FileSystemKind.Fuse,
            0x01021994 or 0x858458f6 => FileSystemKind.Memory,
            _ => FileSystemKind.Other,
        };
    }

    /// <summary>Returns an explanation if the path is on a read-only mount, otherwise null.</summary>
    public static string? WhyNotWritable(string path) =>
        MountOf(path) is { IsReadOnly: true } mount
            ? $"{mount.Point} is mounted read-only. The kernel does that after a disk error: check its log ('dmesg'), repair the disk, and mount it writable"
            : null;

    /// <summary>Returns an explanation if the path is on a noexec mount, otherwise null.</summary>
    public static string? WhyNotExecutable(string path) =>
        MountOf(path) is { IsNoExec: true } mount
            ? $"{mount.Point} is mounted with noexec. Mount it without that option ('mount -o remount,exec "
                + $"{mount.Point}' and /etc/fstab), or use a data folder on another file system"
            : null;

    /// <summary>
    /// Whether this process receives the mounts at the path from another mount namespace, as in a systemd unit with a sandbox. A
    /// mount that it makes itself is then invisible to other programs.
    /// </summary>
    public static bool ReceivesMounts(string path) => MountOf(MountTable.RealPath(path)) is { IsSlave: true };

    private static Mount? MountOf(string path) =>
        File.Exists(Mounts) ? Find(File.ReadLines(Mounts), Path.GetFullPath(path)) : null;

    /// <summary>Finds the mount that contains the path.</summary>
    /// <param name="lines">The lines of /proc/self/mountinfo. If several mounts have the same mount point, the last one
    /// applies.</param>
    /// <param name="path">An absolute path.</param>
    internal static Mount? Find(IEnumerable<string> lines, string path)
    {
        Mount? found = null;
        foreach (var fields in lines.Select(line => line.Split(' ')).Where(fields => fields.Length > OptionsField))
        {
            var point = fields[MountPointField].Replace("\\040", " ", StringComparison.Ordinal);
            if (
                (path == point || point == "/" || path.StartsWith(point + "/", StringComparison.Ordinal))
                && point.Length >= (found?.Point.Length ?? 0)
            )
            {
                // Combine the per-mount options with the file system's options in the last field, because the kernel may switch
                // the whole file system to read-only.
                string[] options = [.. fields[OptionsField].Split(','), .. fields[^1].Split(',')];
                found = new Mount(point, options.Contains("ro") || options.Contains("emergency_ro"), options.Contains("noexec"))
                {
                    IsSlave = fields.Skip(OptionsField + 1).Any(field => field.StartsWith("master:", StringComparison.Ordinal)),
                };
            }
        }

        return found;
    }

    /// <param name="Point">The mount point.</param>
    internal sealed record Mount(string Point, bool IsReadOnly, bool IsNoExec)
    {
        public bool IsSlave { get; init; }
    }
}

/// <summary>The types of file system that need special handling when a folder is snapshotted.</summary>
internal enum FileSystemKind
{
    Other,
    Fuse,
    Btrfs,
    Xfs,

    /// <summary>A file system that is stored in memory: tmpfs or ramfs.</summary>
    Memory,
}

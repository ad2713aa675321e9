using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Pryvd.Hosting;

/// <summary>The metadata of a file that differs after each write. The times are in nanoseconds since 1970.</summary>
/// <param name="Written">The modification time, which programs can set freely.</param>
/// <param name="Changed">The change time (ctime), which they cannot.</param>
internal readonly record struct FileStamp(ulong Inode, long Length, long Written, long Changed)
{
    public const long NanosPerSecond = 1_000_000_000;

    private const int RecordBytes = 256;
    private const int EmptyPath = 0x1000;
    private const uint BasicStats = 0x7ff;

    /// <summary>The path must name a regular file. Returns null if the system does not tell its change time.</summary>
    public static FileStamp? FromPath(string path)
    {
        if (OperatingSystem.IsLinux())
        {
            return Statx(Libc.CurrentFolder, path, Libc.SymlinkNoFollow);
        }

        using var file = File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete);
        return FromHandle(file);
    }

    /// <inheritdoc cref="FromPath"/>
    public static FileStamp? FromHandle(SafeFileHandle file)
    {
        if (OperatingSystem.IsLinux())
        {
            return Statx((int)file.DangerousGetHandle(), "", EmptyPath);
        }

        // A stamp that contradicts .NET was read with the wrong layout.
        var stamp = OperatingSystem.IsWindows() ? ReadOnWindows(file) : ReadOnMac(file);
        var writtenTicks = (File.GetLastWriteTimeUtc(file) - DateTime.UnixEpoch).Ticks;
        return stamp is { Changed: > 0 } && stamp.Value.Written / TimeSpan.NanosecondsPerTick == writtenTicks ? stamp : null;
    }

    /// <summary>The offsets are those of struct statx.</summary>
    [SupportedOSPlatform("linux")]
    private static FileStamp? Statx(int folder, string path, int flags)
    {
        var record = new byte[RecordBytes];
        long TimeAt(int offset) => (NumberAt(record, offset) * NanosPerSecond) + BitConverter.ToUInt32(record, offset + 8);
        return Libc.Statx(folder, path, flags, BasicStats, record) == 0
            ? new FileStamp((ulong)NumberAt(record, 32), NumberAt(record, 40), TimeAt(112), TimeAt(96))
            : null;
    }

    /// <summary>The offsets are those of struct stat with 64-bit inodes.</summary>
    private static FileStamp? ReadOnMac(SafeFileHandle file)
    {
        if (!OperatingSystem.IsMacOS())
        {
            return null;
        }

        var record = new byte[RecordBytes];
        long TimeAt(int offset) => (NumberAt(record, offset) * NanosPerSecond) + NumberAt(record, offset + 8);
        var isIntel = RuntimeInformation.ProcessArchitecture == Architecture.X64;
        return (isIntel ? StatOnIntelMac(file, record) : StatOnMac(file, record)) == 0
            ? new FileStamp((ulong)NumberAt(record, 8), NumberAt(record, 96), TimeAt(48), TimeAt(64))
            : null;
    }

    /// <summary>The offsets are those of FILE_BASIC_INFO. The creation time stands in for the inode.</summary>
    [SupportedOSPlatform("windows")]
    private static FileStamp? ReadOnWindows(SafeFileHandle file)
    {
        var record = new byte[40];
        long TimeAt(int offset) => (NumberAt(record, offset) - DateTime.UnixEpoch.ToFileTimeUtc()) * TimeSpan.NanosecondsPerTick;
        return GetFileInformationByHandleEx(file, 0, record, record.Length) != 0 && NumberAt(record, 24) != 0
            ? new FileStamp((ulong)NumberAt(record, 0), RandomAccess.GetLength(file), TimeAt(16), TimeAt(24))
            : null;
    }

    private static long NumberAt(byte[] record, int offset) => BitConverter.ToInt64(record, offset);

    [SupportedOSPlatform("macos")]
    [DllImport("libc", EntryPoint = "fstat")]
    private static extern int StatOnMac(SafeFileHandle file, [Out] byte[] record);

    [SupportedOSPlatform("macos")]
    [DllImport("libc", EntryPoint = "fstat$INODE64")]
    private static extern int StatOnIntelMac(SafeFileHandle file, [Out] byte[] record);

    [SupportedOSPlatform("windows")]
    [DllImport("kernel32")]
    private static extern int GetFileInformationByHandleEx(SafeFileHandle file, int kind, [Out] byte[] record, int length);
}

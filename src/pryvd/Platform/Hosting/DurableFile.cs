using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Pryvd.Hosting;

/// <summary>
/// Atomic, durable file operations: after a power failure, a file is either complete or absent. Flushing goes through libc,
/// because .NET's own flush reports success when fsync fails (see invariant 3 in promises.md). Never use this class on an
/// open SQLite database, because closing any descriptor of a file releases SQLite's locks on that file.
/// </summary>
public static class DurableFile
{
    private const string TemporarySuffix = ".tmp";

    /// <summary>Replaces the content of <paramref name="path"/> through a temporary file next to it.</summary>
    /// <param name="mode">The permissions, subject to the umask.</param>
    /// <param name="finish">Called with the temporary file before it is renamed.</param>
    /// <exception cref="IOException">The write failed; the old content is still there.</exception>
    public static void Write(string path, ReadOnlySpan<byte> content, UnixFileMode mode, Action<string>? finish = null)
    {
        var temporary = path + TemporarySuffix;
        for (var tries = 1; !TryWriteNew(temporary, content, mode, tries); tries++) { }

        finish?.Invoke(temporary);
        DiskReserve.RetryIfFull(() => File.Move(temporary, path, overwrite: true));
        Flush(FolderOf(path));
    }

    /// <summary>Renames a file within its folder, replacing any existing target.</summary>
    public static void Rename(string from, string to)
    {
        File.Move(from, to, overwrite: true);
        Flush(FolderOf(to));
    }

    /// <summary>Deletes a file. A missing file is not an error.</summary>
    public static void Delete(string path)
    {
        File.Delete(path);
        Flush(FolderOf(path));
    }

    /// <summary>Creates a folder that only its owner can access, including any missing parents.</summary>
    public static void CreateFolder(string path)
    {
        DiskReserve.RetryIfFull(() =>
            _ = OperatingSystem.IsWindows()
                ? Directory.CreateDirectory(path)
                : Directory.CreateDirectory(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute)
        );
        Flush(FolderOf(path));
    }

    /// <summary>Flushes the entire file system that contains the folder. This may take a long time.</summary>
    [SupportedOSPlatform("linux")]
    public static void FlushAll(string folder)
    {
        using var handle = Libc.Open(folder, Libc.CloseOnExec);
        if (handle.IsInvalid || Libc.FlushAll(handle) != 0)
        {
            throw new IOException($"The data written to {folder} could not be flushed: {Libc.LastError()}.");
        }

        // FUSE does not pass this call on, so the standby and the disk below a mirror are flushed separately.
        if (FileSystem.KindOf(handle) == FileSystemKind.Fuse && MountTable.Read().IsMirror(folder))
        {
            Flush(folder);
            FlushAll(FolderOf(folder));
        }
    }

    /// <summary>Flushes a file's content or, for a folder, the creations, renames and deletions in it.</summary>
    public static void Flush(string path)
    {
        if (!OperatingSystem.IsLinux())
        {
            // This is not Linux, so only the CLI runs here. Flush files but not folders, because not every operating system can
            // flush a folder.
            if (File.Exists(path))
            {
                using var file = File.OpenHandle(path, FileMode.Open, FileAccess.Write);
                Flush(file, path);
            }

            return;
        }

        using var handle = Libc.Open(path, Libc.CloseOnExec);
        if (handle.IsInvalid)
        {
            throw new IOException($"{path} could not be opened to flush it: {Libc.LastError()}.");
        }

        Flush(handle, path);
    }

    /// <summary>
    /// Tries to write a new file. Returns false if the disk was full and reserved space has been freed, in which case the caller
    /// should retry.
    /// </summary>
    private static bool TryWriteNew(string path, ReadOnlySpan<byte> content, UnixFileMode mode, int tries)
    {
        try
        {
            File.Delete(path);
            WriteNew(path, content, mode);
            return true;
        }
        catch (IOException failure) when (DiskReserve.TryReleaseFor(failure, tries))
        {
            return false;
        }
    }

    private static void WriteNew(string path, ReadOnlySpan<byte> content, UnixFileMode mode)
    {
        using var stream = new FileStream(path, PrivateFile.WriteOptions(FileMode.CreateNew, mode));
        stream.Write(content);
        stream.Flush();
        Flush(stream.SafeFileHandle, path);
    }

    /// <param name="path">The file's path, for the error message.</param>
    public static void Flush(SafeFileHandle file, string path)
    {
        if (!OperatingSystem.IsLinux())
        {
            RandomAccess.FlushToDisk(file);
        }
        else if (Libc.Flush(file) != 0)
        {
            throw new IOException($"{path} could not be flushed to the disk: {Libc.LastError()}.");
        }
    }

    private static string FolderOf(string path) => Path.GetDirectoryName(Path.GetFullPath(path)) ?? "/";
}

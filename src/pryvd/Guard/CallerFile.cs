using Microsoft.Win32.SafeHandles;
using Pryvd.Hosting;

namespace Pryvd.Guard;

/// <summary>
/// Opens a file descriptor of a client process through its path in /proc. The descriptor number or the pid may have been reused
/// in the meantime, so the file must also match the inode that the client sent.
/// </summary>
internal static class CallerFile
{
    /// <summary>Opens the path with O_PATH, which has no side effects on the file.</summary>
    /// <param name="inode">Inode of the expected file.</param>
    /// <returns>Null if the path no longer refers to that file.</returns>
    public static SafeFileHandle? Find(string path, ulong inode)
    {
        var found = Libc.Open(path, Libc.PathOnly | Libc.CloseOnExec);
        if (!found.IsInvalid && FileStat.FromHandle(found).Inode == inode)
        {
            return found;
        }

        found.Dispose();
        return null;
    }

    /// <summary>Returns a path through which the file can be opened while the handle is open.</summary>
    public static string PathOf(SafeFileHandle found) => $"/proc/self/fd/{found.DangerousGetHandle()}";

    /// <summary>
    /// Returns the inode of a /proc path that refers to one of this process's file descriptors, or 0 for any other path.
    /// </summary>
    public static ulong InodeOf(string path)
    {
        if (!path.StartsWith($"/proc/{Environment.ProcessId}/fd/", StringComparison.Ordinal))
        {
            return 0;
        }

        using var file = Libc.Open(path, Libc.PathOnly | Libc.CloseOnExec);
        return file.IsInvalid ? 0 : FileStat.FromHandle(file).Inode;
    }
}

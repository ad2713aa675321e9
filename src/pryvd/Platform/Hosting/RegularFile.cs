using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Pryvd.Hosting;

/// <summary>
/// Safely opens files in other users' folders. Only regular files are opened, because a pipe or device could block forever.
/// Callers must limit how much they read, because a huge file could exhaust memory.
/// </summary>
[SupportedOSPlatform("linux")]
internal static class RegularFile
{
    /// <param name="isExpected">Tests whether this is the expected file.</param>
    /// <param name="followsLink">Whether a symbolic link at the path is followed.</param>
    /// <returns>Null if there is no such file.</returns>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static SafeFileHandle? Open(string path, Predicate<FileStat> isExpected, bool followsLink)
    {
        // Open the path with O_PATH first, which allows checking the file without any side effect on it.
        using var found = Libc.Open(path, Libc.PathOnly | Libc.CloseOnExec | (followsLink ? 0 : Libc.NoFollow));
        return found.IsInvalid || FileStat.FromHandle(found) is not { IsFile: true } stat || !isExpected(stat)
            ? null
            : File.OpenHandle(
                $"/proc/self/fd/{found.DangerousGetHandle()}",
                FileMode.Open,
                FileAccess.Read,
                FileShare.ReadWrite | FileShare.Delete
            );
    }

    /// <returns>The content, or null if the path is not a regular file or exceeds the limit.</returns>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static byte[]? Read(string path, int maxBytes)
    {
        using var file = Open(path, _ => true, followsLink: false);
        if (file is null || RandomAccess.GetLength(file) > maxBytes)
        {
            return null;
        }

        var content = new byte[RandomAccess.GetLength(file)];
        var read = 0;
        for (int more; read < content.Length && (more = RandomAccess.Read(file, content.AsSpan(read), read)) > 0; )
        {
            read += more;
        }

        return content[..read];
    }
}

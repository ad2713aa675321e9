using System.Text;
using Microsoft.Win32.SafeHandles;
using Pryvd.Hosting;

namespace Pryvd.Agent.Images;

/// <summary>Holds the parent of a path open, so that a running container cannot redirect the path with a link.</summary>
internal sealed class PinnedPath(SafeFileHandle parent, string name) : IDisposable
{
    /// <summary>Valid only in this process. The last segment may still be a link, which callers must not follow.</summary>
    public string Path => $"/proc/self/fd/{parent.DangerousGetHandle()}/{name}";

    public FileStat Parent => FileStat.FromHandle(parent);

    /// <summary>Returns null unless the path stays below the root and all its parents are real folders.</summary>
    public static PinnedPath? Open(string root, string path)
    {
        var names = path.Split('/', StringSplitOptions.RemoveEmptyEntries);
        if (names.Length == 0 || names.Contains("..", StringComparer.Ordinal) || path.Contains('\0'))
        {
            return null;
        }

        var at = Libc.Open(root, Libc.PathOnly | Libc.CloseOnExec);
        for (var i = 0; !at.IsInvalid && FileStat.FromHandle(at).IsFolder; i++)
        {
            if (i == names.Length - 1)
            {
                return new PinnedPath(at, names[i]);
            }

            using var above = at;
            at = Libc.OpenIn(above, Encoding.UTF8.GetBytes(names[i] + '\0'), Libc.PathOnly | Libc.NoFollow | Libc.CloseOnExec);
        }

        at.Dispose();
        return null;
    }

    /// <exception cref="IOException">Something other than a folder has the name.</exception>
    public void CreateFolder(UnixFileMode mode)
    {
        Directory.CreateDirectory(Path);
        using var folder = Libc.Open(Path, Libc.PathOnly | Libc.NoFollow | Libc.CloseOnExec);
        if (folder.IsInvalid || !FileStat.FromHandle(folder).IsFolder)
        {
            throw new IOException($"A running container replaced the new folder {name}.");
        }

        File.SetUnixFileMode($"/proc/self/fd/{folder.DangerousGetHandle()}", mode);
    }

    public void Dispose() => parent.Dispose();
}

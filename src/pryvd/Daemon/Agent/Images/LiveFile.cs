using System.Security.Cryptography;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Images;

/// <summary>Reads a path that a running container may replace at any time. No link is followed.</summary>
internal static class LiveFile
{
    /// <summary>Returns the fingerprint of a path in a folder. The mode of a file that is mounted by itself does not count.</summary>
    public static string FingerprintOf(string home, string homePath, string path)
    {
        using var pinned = PinnedPath.Open(home, homePath + path);
        return pinned is null ? MountedFile.Absent : FingerprintOf(pinned.Path, hasMode: path.Length > 0);
    }

    public static string FingerprintOf(string path, bool hasMode = true)
    {
        switch (FileStat.FromPath(path))
        {
            case null:
                return MountedFile.Absent;
            case { IsFolder: true }:
                return MountedFile.Folder;
            case { IsFile: true } stat:
                using (var content = Open(path))
                {
                    return MountedFile.FingerprintOfFile(
                        SHA256.HashData(content),
                        hasMode && stat.Mode.HasFlag(UnixFileMode.UserExecute)
                    );
                }

            default:
                return MountedFile.FingerprintOfLink(new FileInfo(path).LinkTarget);
        }
    }

    public static bool IsSqlite(string home, string homePath)
    {
        using var pinned = PinnedPath.Open(home, homePath);
        if (pinned is null || FileStat.FromPath(pinned.Path) is not { IsFile: true })
        {
            return false;
        }

        var start = new byte[DatabasePaths.SqliteSignature.Length];
        using var file = Open(pinned.Path);
        file.ReadAtLeast(start, start.Length, throwOnEndOfStream: false);
        return DatabasePaths.SqliteSignature.SequenceEqual(start);
    }

    public static FileStream Open(string path) =>
        new(RegularFile.Open(path, _ => true, followsLink: false) ?? throw Replaced(Path.GetFileName(path)), FileAccess.Read);

    public static IOException Replaced(string path) => new($"A running container replaced {path} while it was being updated.");

    /// <summary>Returns the folders above a path, outermost first.</summary>
    public static IEnumerable<string> ParentsOf(string path) =>
        Enumerable.Range(0, path.Length).Where(at => at > 0 && path[at] == '/').Select(at => path[..at]);

    /// <summary>Returns the free place for the live version of a file that a deploy replaces. One version is kept per path.</summary>
    public static string ClearSavedPath(string home, string homePath)
    {
        var saved = $"{home}/{HomeState.Folder}/.replaced/{Uri.EscapeDataString(homePath[1..])}";
        if (Path.GetFileName(saved).Length > SpecLimits.FileNameCharacters)
        {
            saved = HomeState.PathOf(home, "replaced", homePath);
        }

        Directory.CreateDirectory(Path.GetDirectoryName(saved)!);
        DirectoryTree.Delete(saved);
        return saved;
    }

    /// <summary>Swaps two entries atomically, or moves the one that exists.</summary>
    public static void Exchange(string one, string other)
    {
        const uint noReplace = 1;
        const uint exchange = 2;
        var (from, to) = FileStat.FromPath(one) is null ? (other, one) : (one, other);
        if (
            Libc.Rename(Libc.CurrentFolder, from, Libc.CurrentFolder, to, FileStat.FromPath(to) is null ? noReplace : exchange)
            != 0
        )
        {
            throw new IOException($"{Path.GetFileName(other)} could not be replaced: {Libc.LastError()}.");
        }
    }
}

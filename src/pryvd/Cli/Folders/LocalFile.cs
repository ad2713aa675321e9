using System.Security.Cryptography;
using System.Text;
using Pryvd.Cli.Client;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Cli.Folders;

/// <summary>A file, link or folder on this machine, with the fingerprint that it would have on a node.</summary>
internal sealed record LocalFile(FileSystemInfo Entry, string Fingerprint)
{
    private const int MaxCaches = 256;

    private static readonly string EmptyHash = Convert.ToHexStringLower(SHA256.HashData([]));

    public long Bytes => Entry is FileInfo { LinkTarget: null } file ? file.Length : 0;

    /// <param name="hasMode">False for a file that is mounted by itself.</param>
    public static LocalFile At(string path, bool hasMode) =>
        From(Directory.Exists(path) ? new DirectoryInfo(path) : new FileInfo(path), path, hasMode, new FileHashes(null));

    /// <summary>Returns the hashes of a local folder, which are kept in the user's cache folder.</summary>
    public static FileHashes HashesOf(Terminal terminal, string root)
    {
        if (CacheFolderOf(terminal) is not { } folder)
        {
            return new FileHashes(null);
        }

        var path = Path.Combine(folder, Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(root)))[..32]);
        if (!File.Exists(path) && Directory.Exists(folder))
        {
            DeleteOldCaches(folder);
        }

        return new FileHashes(path);
    }

    /// <summary>Returns a folder or a file and all paths in it, each with a leading slash. Its own path is empty.</summary>
    public static Dictionary<string, LocalFile> Scan(string root, FileHashes hashes)
    {
        var files = (Path.Exists(root) ? LocalBundle.Entries(root) : []).ToDictionary(
            item => item.Path,
            item => From(item.Entry, item.Path, hasMode: item.Path.Length > 0, hashes)
        );
        hashes.Save();
        return files;
    }

    public LocalFile WithoutContent() =>
        this with
        {
            Fingerprint = MountedFile.FingerprintOfFile(EmptyHash, MountedFile.IsProgram(Fingerprint)),
        };

    public bool IsSqlite()
    {
        var start = new byte[DatabasePaths.SqliteSignature.Length];
        using var content = LocalBundle.OpenContent(Entry);
        content?.ReadAtLeast(start, start.Length, throwOnEndOfStream: false);
        return DatabasePaths.SqliteSignature.SequenceEqual(start);
    }

    private static string? CacheFolderOf(Terminal terminal)
    {
        var variable = OperatingSystem.IsWindows() ? "LOCALAPPDATA" : "XDG_CACHE_HOME";
        if (terminal.Environment(variable) is { Length: > 0 } cache)
        {
            return Path.Combine(cache, "pryvd", "hashes");
        }

        return terminal.Environment("HOME") is { Length: > 0 } home ? Path.Combine(home, ".cache", "pryvd", "hashes") : null;
    }

    private static void DeleteOldCaches(string folder)
    {
        try
        {
            foreach (
                var file in new DirectoryInfo(folder).GetFiles().OrderByDescending(file => file.LastWriteTimeUtc).Skip(MaxCaches)
            )
            {
                file.Delete();
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // Another user owns the folder, so this command adds nothing to it either.
        }
    }

    private static LocalFile From(FileSystemInfo entry, string name, bool hasMode, FileHashes hashes)
    {
        if (entry.LinkTarget is { } target)
        {
            return new(entry, MountedFile.FingerprintOfLink(ComposeFolder.ToComposePath(target)));
        }

        if (entry is not FileInfo file)
        {
            return new(entry, MountedFile.Folder);
        }

        // Opening a pipe could block.
        var hash = file.Length == 0 ? EmptyHash : hashes.Find(name, FileStamp.FromPath(file.FullName));
        if (hash is null)
        {
            using var content = File.OpenHandle(file.FullName);
            hash = hashes.Read(name, content);
        }

        var isExecutable = hasMode && LocalBundle.ModeOf(entry).HasFlag(UnixFileMode.UserExecute);
        return new(entry, MountedFile.FingerprintOfFile(hash, isExecutable));
    }
}

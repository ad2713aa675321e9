using System.Security.Cryptography;
using Pryvd.Cli.Client;
using Pryvd.Model.Components;

namespace Pryvd.Cli.Folders;

/// <summary>A file, link or folder on this machine, with the fingerprint that it would have on a node.</summary>
internal sealed record LocalFile(FileSystemInfo Entry, string Fingerprint)
{
    public long Bytes => Entry is FileInfo { LinkTarget: null } file ? file.Length : 0;

    public string Stamp => StampOf(Entry);

    /// <param name="hasMode">False for a file that is mounted by itself.</param>
    public static LocalFile At(string path, bool hasMode) =>
        From(Directory.Exists(path) ? new DirectoryInfo(path) : new FileInfo(path), hasMode, fetched: null);

    /// <summary>Returns a folder or a file and all paths in it, each with a leading slash. Its own path is empty.</summary>
    public static Dictionary<string, LocalFile> Scan(string root, IReadOnlyDictionary<string, FetchedFile> fetched) =>
        (Path.Exists(root) ? LocalBundle.Entries(root) : []).ToDictionary(
            item => item.Path,
            item => From(item.Entry, hasMode: item.Path.Length > 0, fetched.GetValueOrDefault(item.Path))
        );

    public bool IsSqlite()
    {
        var start = new byte[DatabasePaths.SqliteSignature.Length];
        using var content = LocalBundle.OpenContent(Entry);
        content?.ReadAtLeast(start, start.Length, throwOnEndOfStream: false);
        return DatabasePaths.SqliteSignature.SequenceEqual(start);
    }

    private static string StampOf(FileSystemInfo entry) => $"{(entry as FileInfo)?.Length} {entry.LastWriteTimeUtc.Ticks}";

    private static LocalFile From(FileSystemInfo entry, bool hasMode, FetchedFile? fetched)
    {
        if (entry.LinkTarget is { } target)
        {
            return new(entry, MountedFile.FingerprintOfLink(ComposeFolder.ToComposePath(target)));
        }

        if (entry is DirectoryInfo)
        {
            return new(entry, MountedFile.Folder);
        }

        var isExecutable = hasMode && LocalBundle.ModeOf(entry).HasFlag(UnixFileMode.UserExecute);
        if (fetched?.Stamp == StampOf(entry))
        {
            return new(entry, MountedFile.FingerprintOfFile(MountedFile.HashOf(fetched.Fingerprint), isExecutable));
        }

        using var content = LocalBundle.OpenContent(entry);
        return new(entry, MountedFile.FingerprintOfFile(SHA256.HashData(content ?? Stream.Null), isExecutable));
    }
}

using System.Security.Cryptography;
using Pryvd.Agent.Data;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Images;

/// <summary>
/// Copies a bundle of files into a data folder that containers also write to. Only local changes are applied, as
/// <see cref="MountedFile"/> finds them, so files that the container created are preserved.
/// </summary>
/// <param name="homePath">The target subfolder within the instance's data folder, with a leading slash.</param>
/// <param name="account">The Unix account that the container runs as, or null for root.</param>
internal sealed class BundleCopy(string home, string homePath, UserAccount? account)
{
    /// <summary>
    /// The key under which the hash of the whole archive is stored. All other keys are file paths, which are never empty.
    /// </summary>
    private const string BundleKey = "";

    private readonly string _folder = home + homePath;
    private readonly string _manifest = HomeState.PathOf(home, "bundles", homePath);

    /// <summary>The fetched states that no longer count, because a later state of the file has been sent.</summary>
    private readonly string _superseded = HomeState.PathOf(home, "superseded", homePath);

    /// <summary>Whether a bundle has nothing to change, because it was applied last.</summary>
    public bool IsApplied(string sha256) => HomeState.Read(_manifest)?.GetValueOrDefault(BundleKey) == sha256;

    /// <summary>Has the next update send all files. A new folder lacks those that were fetched from its predecessor.</summary>
    public void IgnoreFetched(string source)
    {
        if (UnpackedBundle.FetchedOf(source) is { Count: > 0 } fetched)
        {
            HomeState.Write(_superseded, fetched);
        }
    }

    /// <summary>Returns what an update would find for each local file, and changes nothing.</summary>
    public List<FileComparison> Compare(IEnumerable<(string Path, string Local, string? Fetched)> files)
    {
        var (sent, superseded) = (HomeState.Read(_manifest) ?? [], HomeState.Read(_superseded) ?? []);
        return [.. files.Select(file => Compare(file.Path, Describe(file.Path, file.Local, file.Fetched, sent, superseded)))];
    }

    /// <param name="source">The unpacked bundle.</param>
    /// <exception cref="IOException">A file could not be written. The next call completes the copy.</exception>
    public void Update(string source, string sha256)
    {
        var previous = HomeState.Read(_manifest) ?? [];
        if (previous.GetValueOrDefault(BundleKey) == sha256)
        {
            return;
        }

        if (!Directory.Exists(source))
        {
            throw new IOException(
                $"The initial content of the data folder {homePath[1..]} is a single file, but it must be a folder."
            );
        }

        previous.Remove(BundleKey);
        var next = Entries(source, "").ToDictionary(path => path, path => FingerprintOf(source + path)!, StringComparer.Ordinal);
        foreach (
            var (path, fingerprint) in previous
                .Where(entry => !next.ContainsKey(entry.Key))
                .OrderByDescending(entry => entry.Key.Length)
        )
        {
            RemoveIfUnchanged(path, fingerprint);
        }

        var (fetched, superseded) = (UnpackedBundle.FetchedOf(source), HomeState.Read(_superseded) ?? []);
        var sent = previous.Where(entry => next.ContainsKey(entry.Key)).ToDictionary();
        foreach (var (path, fingerprint) in next)
        {
            var file = Describe(path, fingerprint, fetched.GetValueOrDefault(path), previous, superseded);
            var comparison = Compare(path, file);

            // Without a fetched state, the command has stopped at a conflict, or the bundle belongs to a component file.
            if (comparison == FileComparison.NoLocalChange || (comparison == FileComparison.Conflict && file.Fetched is not null))
            {
                continue;
            }

            if (comparison != FileComparison.Equal)
            {
                Put(source + path, path, fingerprint, savesLive: comparison != FileComparison.LocalChange);
            }

            sent[path] = fingerprint;
            if (file.Fetched is not null)
            {
                superseded[path] = file.Fetched;
            }
        }

        DurableFile.FlushAll(_folder);
        if (fetched.Count > 0)
        {
            HomeState.Write(_superseded, superseded);
        }

        sent[BundleKey] = sha256;
        HomeState.Write(_manifest, sent);
    }

    private static MountedFile Describe(
        string path,
        string local,
        string? fetched,
        Dictionary<string, string> sent,
        Dictionary<string, string> superseded
    ) => new(local, sent.GetValueOrDefault(path), superseded.GetValueOrDefault(path) == fetched ? null : fetched);

    private FileComparison Compare(string path, MountedFile file) =>
        file.Compare(() =>
        {
            using var pinned = PinnedPath.Open(home, homePath + path);
            if (pinned is null)
            {
                return null;
            }

            // A database is never replaced, so it need not be read and causes no conflict.
            return IsDatabase(pinned.Path) ? file.Local : FingerprintOf(pinned.Path);
        });

    /// <summary>Lists the paths below a folder, each folder before its content.</summary>
    private static IEnumerable<string> Entries(string root, string path) =>
        Directory
            .GetFileSystemEntries(root + path)
            .Select(entry => $"{path}/{Path.GetFileName(entry)}")
            .SelectMany(child => IsFolder(root + child) ? Entries(root, child).Prepend(child) : [child]);

    private static bool IsFolder(string path) => FileStat.FromPath(path) is { IsFolder: true };

    /// <summary>
    /// Returns a fingerprint of a file, folder or link for detecting changes, or null if the path does not exist.
    /// </summary>
    private static string? FingerprintOf(string path)
    {
        switch (FileStat.FromPath(path))
        {
            case null:
                return null;
            case { IsFolder: true }:
                return MountedFile.Folder;
            case { IsFile: true } stat:
                using (var content = OpenFile(path))
                {
                    return MountedFile.FingerprintOfFile(SHA256.HashData(content), stat.Mode.HasFlag(UnixFileMode.UserExecute));
                }

            default:
                return MountedFile.FingerprintOfLink(new FileInfo(path).LinkTarget);
        }
    }

    private static FileStream OpenFile(string path) =>
        new(RegularFile.Open(path, _ => true, followsLink: false) ?? throw Replaced(Path.GetFileName(path)), FileAccess.Read);

    private static IOException Replaced(string path) => new($"A running container replaced {path} while it was being updated.");

    private PinnedPath Pin(string path) => PinnedPath.Open(home, homePath + path) ?? throw Replaced(_folder + path);

    private void RemoveIfUnchanged(string path, string fingerprint)
    {
        using var pinned = PinnedPath.Open(home, homePath + path);
        if (pinned?.Path is not { } target || FingerprintOf(target) != fingerprint || IsDatabase(target))
        {
            return;
        }

        if (fingerprint != MountedFile.Folder)
        {
            File.Delete(target);
        }
        else if (!Directory.EnumerateFileSystemEntries(target).Any())
        {
            Directory.Delete(target);
        }
    }

    private void Put(string source, string path, string fingerprint, bool savesLive)
    {
        // Checks the parent folders. The container may have removed one, or replaced it with a link that points outside the data
        // folder.
        foreach (var parent in ParentsOf(path).Where(parent => !IsFolder(_folder + parent)))
        {
            SetAside(parent);
            CreateFolder(source[..^(path.Length - parent.Length)], parent);
        }

        using var pinned = Pin(path);
        var target = pinned.Path;
        if (savesLive || IsFolder(target) || fingerprint == MountedFile.Folder)
        {
            SetAside(path);
        }

        if (fingerprint == MountedFile.Folder)
        {
            CreateFolder(source, path);
            return;
        }

        var staging = $"{_manifest}.new";
        Directory.CreateDirectory(Path.GetDirectoryName(staging)!);
        File.Delete(staging);
        if (new FileInfo(source).LinkTarget is { } link)
        {
            File.CreateSymbolicLink(staging, link);
        }
        else
        {
            File.Copy(source, staging);
        }

        account?.Chown(staging, recursive: false);
        ContainerFolders.Rename(staging, target);
    }

    private void CreateFolder(string source, string path)
    {
        var staging = Directory.CreateDirectory($"{_manifest}.folder").FullName;
        File.SetUnixFileMode(staging, File.GetUnixFileMode(source));
        account?.Chown(staging, recursive: false);
        using var pinned = Pin(path);
        ContainerFolders.Rename(staging, pinned.Path);
    }

    /// <summary>
    /// Keeps a copy of a file that the container wrote, before the component's own file replaces it. Only one copy is kept per
    /// path.
    /// </summary>
    private void SetAside(string path)
    {
        using var pinned = Pin(path);
        if (FileStat.FromPath(pinned.Path) is null)
        {
            return;
        }

        var kept = $"{home}/{HomeState.Folder}/.replaced/{Uri.EscapeDataString(homePath[1..] + path)}";
        if (Path.GetFileName(kept).Length > SpecLimits.FileNameCharacters)
        {
            kept = HomeState.PathOf(home, "replaced", homePath + path);
        }

        Directory.CreateDirectory(Path.GetDirectoryName(kept)!);
        DirectoryTree.Delete(kept);
        ContainerFolders.Rename(pinned.Path, kept);
    }

    /// <summary>
    /// Whether the file is an SQLite database. Uploaded files never replace a database, because a copy from a developer's machine
    /// would destroy the live data.
    /// </summary>
    private static bool IsDatabase(string path)
    {
        if (FileStat.FromPath(path) is not { IsFile: true })
        {
            return false;
        }

        var signature = "SQLite format 3\0"u8;
        var start = new byte[signature.Length];
        using var file = OpenFile(path);
        return file.ReadAtLeast(start, start.Length, throwOnEndOfStream: false) == start.Length && signature.SequenceEqual(start);
    }

    /// <summary>Returns the folders above a path, outermost first.</summary>
    private static IEnumerable<string> ParentsOf(string path) =>
        Enumerable.Range(1, path.Length - 1).Where(at => path[at] == '/').Select(at => path[..at]);
}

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
    private readonly string _folder = home + homePath;
    private readonly string _staging = HomeState.PathOf(home, "bundles", homePath);

    /// <param name="source">The unpacked bundle.</param>
    /// <returns>False if the folder already has the changes of this bundle.</returns>
    /// <exception cref="IOException">A file could not be written. The next call completes the copy.</exception>
    public bool Update(string source, string sha256, ConflictRule rule)
    {
        var record = new FolderRecord(home, homePath, isFile: false);
        if (record.Content == sha256)
        {
            return false;
        }

        if (!Directory.Exists(source))
        {
            throw new IOException(
                $"The initial content of the data folder {homePath[1..]} is a single file, but it must be a folder."
            );
        }

        var next = Entries(source, "")
            .ToDictionary(path => path, path => LiveFile.FingerprintOf(source + path), StringComparer.Ordinal);
        var hashesPath = LiveListing.CachePathOf(home, homePath);
        var hashes = new FileHashes(File.Exists(hashesPath) ? null : hashesPath);
        var missing = record.Sent.Keys.Except(next.Keys).Except(UnpackedBundle.KeptOf(source));
        foreach (var path in missing.Where(path => !record.Sent[path].IsAdopted).OrderByDescending(path => path.Length).ToList())
        {
            RemoveIfUnchanged(path, record.Sent[path].Fingerprint);
            record.Sent.Remove(path);
        }

        foreach (var (path, fingerprint) in next.Where(file => file.Value != record.SentOf(file.Key).Fingerprint))
        {
            // A copy from a developer's machine would destroy a live database.
            var live = LiveFile.IsSqlite(home, homePath + path) ? fingerprint : LiveFile.FingerprintOf(home, homePath, path);
            var comparison = new MountedFile(fingerprint, record.SentOf(path).Fingerprint, Fetched: null).Compare(live);
            if (
                (comparison, rule)
                is
                    (FileComparison.Conflict, not ConflictRule.ReplaceAll)
                    or
                    (FileComparison.ConflictWithSent, ConflictRule.KeepAll)
            )
            {
                continue;
            }

            if (comparison != FileComparison.Equal)
            {
                Put(source + path, path, fingerprint, savesLive: comparison != FileComparison.LocalChange);
                if (MountedFile.IsFile(fingerprint))
                {
                    // The first pull or push then need not read the file.
                    using var pinned = Pin(path);
                    hashes.Remember(path, FileStamp.FromPath(pinned.Path), MountedFile.HashOf(fingerprint));
                }
            }

            record.Sent[path] = record.SentOf(path) with { Fingerprint = fingerprint };
        }

        hashes.Save();
        DurableFile.FlushAll(_folder);
        record.Content = sha256;
        record.Save();
        return true;
    }

    /// <summary>Lists the paths below a folder, each folder before its content.</summary>
    private static IEnumerable<string> Entries(string root, string path) =>
        Directory
            .GetFileSystemEntries(root + path)
            .Select(entry => $"{path}/{Path.GetFileName(entry)}")
            .SelectMany(child => IsFolder(root + child) ? Entries(root, child).Prepend(child) : [child]);

    private static bool IsFolder(string path) => FileStat.FromPath(path) is { IsFolder: true };

    private PinnedPath Pin(string path) => PinnedPath.Open(home, homePath + path) ?? throw LiveFile.Replaced(_folder + path);

    private void RemoveIfUnchanged(string path, string fingerprint)
    {
        using var pinned = PinnedPath.Open(home, homePath + path);
        if (
            pinned?.Path is not { } target
            || LiveFile.FingerprintOf(target) != fingerprint
            || LiveFile.IsSqlite(home, homePath + path)
        )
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
        foreach (var parent in LiveFile.ParentsOf(path).Where(parent => !IsFolder(_folder + parent)))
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

        var staging = $"{_staging}.new";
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
        var staging = Directory.CreateDirectory($"{_staging}.folder").FullName;
        File.SetUnixFileMode(staging, File.GetUnixFileMode(source));
        account?.Chown(staging, recursive: false);
        using var pinned = Pin(path);
        ContainerFolders.Rename(staging, pinned.Path);
    }

    /// <summary>Keeps a file that the container wrote, before the component's own file replaces it.</summary>
    private void SetAside(string path)
    {
        using var pinned = Pin(path);
        if (FileStat.FromPath(pinned.Path) is not null)
        {
            ContainerFolders.Rename(pinned.Path, LiveFile.ClearSavedPath(home, homePath + path));
        }
    }
}

using Microsoft.Win32.SafeHandles;
using Pryvd.Agent.Exec;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Snapshots;

namespace Pryvd.Agent.Images;

/// <summary>Describes the files of a live folder as a client describes its own. No link is followed.</summary>
/// <param name="homePath">The folder or file within the instance's data folder, with a leading slash.</param>
internal sealed class LiveListing(string home, string homePath)
{
    /// <summary>The fingerprint of a pipe, a socket or a device, which no client has.</summary>
    private const string Special = "special";

    public FileHashes Hashes { get; } = new(CachePathOf(home, homePath));

    public static string CachePathOf(string home, string homePath) => HomeState.PathOf(home, "hashes", homePath);

    public static FileStamp StampOf(DiskEntry stat) => new(stat.Inode, stat.Length, stat.Written, stat.Changed);

    public static ListedFile Describe(string fingerprint, DiskEntry stat) =>
        new(fingerprint)
        {
            Mode = (UnixFileMode)(stat.Mode & ~DiskEntry.KindBits),
            User = stat.User,
            Group = stat.Group,
            WrittenSeconds = FileTime.Unpack(stat.Written).Seconds,
        };

    /// <summary>Returns the fingerprint of a regular file, or null if the file must be read.</summary>
    public string? Find(string path, DiskEntry stat) =>
        Hashes.Find(path, StampOf(stat)) is { } hash ? FingerprintOf(path, stat, hash) : null;

    public string Read(string path, DiskEntry stat, SafeFileHandle file) => FingerprintOf(path, stat, Hashes.Read(path, file));

    /// <exception cref="IOException">A file cannot be read.</exception>
    public Dictionary<string, ListedFile> ReadAll(CancellationToken cancel)
    {
        var files = new Dictionary<string, ListedFile>(StringComparer.Ordinal);
        using var paths = new TreePatcher(home);
        var (folder, top) = paths.Resolve(CopyProcess.ToDiskName(homePath[1..]));
        Add(folder, top, "", depth: 0);
        return files;

        void Add(DiskFolder parent, string name, string path, int depth)
        {
            cancel.ThrowIfCancellationRequested();
            if (parent.Stat(name) is not { } stat)
            {
                return;
            }

            files[path] = Describe(FingerprintOf(parent, name, path, stat), stat);
            using var inner = stat.IsFolder ? parent.OpenFolder(name) : null;
            if (inner is not null && depth > Manifests.MaxDepth)
            {
                throw new IOException($"{homePath[1..]}{path} is nested too deeply");
            }

            foreach (var child in inner?.Names() ?? [])
            {
                Add(inner!, child, $"{path}/{CopyProcess.ToText(child)}", depth + 1);
            }
        }
    }

    private static string FingerprintOf(string path, DiskEntry stat, string hash) =>
        MountedFile.FingerprintOfFile(hash, path.Length > 0 && ((UnixFileMode)stat.Mode).HasFlag(UnixFileMode.UserExecute));

    private string FingerprintOf(DiskFolder parent, string name, string path, DiskEntry stat)
    {
        if (stat.IsLink)
        {
            return MountedFile.FingerprintOfLink(CopyProcess.ToText(parent.ReadLink(name)));
        }

        if (!stat.IsFile)
        {
            return stat.IsFolder ? MountedFile.Folder : Special;
        }

        if (Find(path, stat) is { } known)
        {
            return known;
        }

        using var file = parent.Read(name);
        return file is not null && DiskFolder.StatHandle(file).IsFile ? Read(path, stat, file) : throw LiveFile.Replaced(path);
    }
}

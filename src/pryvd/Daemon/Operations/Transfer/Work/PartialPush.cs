using Pryvd.Agent.Exec;
using Pryvd.Agent.Images;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Snapshots;

namespace Pryvd.Operations.Work;

/// <summary>
/// Completes a push whose archive lacks the files that the node already has. No container may use the folder meanwhile.
/// </summary>
/// <param name="homePath">The folder or file within the instance's data folder, with a leading slash.</param>
/// <param name="wanted">All paths that the folder must have afterwards.</param>
internal sealed class PartialPush(string home, string homePath, Dictionary<string, ListedFile> wanted)
{
    private const UnixFileMode OwnerAccess = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    private static readonly long MaxSeconds = DateTimeOffset.MaxValue.ToUnixTimeSeconds();

    private readonly LiveListing _listing = new(home, homePath);
    private readonly bool _isRoot = Libc.EffectiveUser() == 0;
    private List<string> _unchanged = [];

    /// <summary>Adds the unchanged files to the received ones, as hard links.</summary>
    /// <param name="staging">The folder with the unpacked archive.</param>
    /// <returns>The path whose exchange makes all changes at once, or null if no content differs.</returns>
    /// <exception cref="IOException">A file is neither in the archive nor in the live folder.</exception>
    public string? Complete(string staging, CancellationToken cancel)
    {
        if (!wanted.ContainsKey("") || !wanted.All(IsValid))
        {
            throw new InvalidDataException("the list of files is invalid");
        }

        var live = _listing.ReadAll(cancel);
        var top = FileListing.FindChangedTree(wanted, live);
        _unchanged = [.. wanted.Keys.Where(path => MountedFile.IsFile(wanted[path].Fingerprint) && IsEqual(path))];
        using var source = new TreePatcher(home);
        using var target = new TreePatcher(staging);
        foreach (var path in wanted.Keys.Where(path => top is not null && FileListing.IsWithin(path, top)))
        {
            cancel.ThrowIfCancellationRequested();
            var (folder, name) = target.Resolve(BundleSpec.RootEntry + CopyProcess.ToDiskName(path));
            if (folder.Stat(name) is not null)
            {
                continue;
            }

            if (!IsEqual(path) || Resolve(source, path) is var (parent, liveName) && !parent.TryLink(liveName, folder, name))
            {
                throw new IOException($"{homePath[1..]}{path} has changed in the cluster meanwhile; run the command again");
            }
        }

        return top;

        bool IsEqual(string path) => live.GetValueOrDefault(path)?.Fingerprint == wanted[path].Fingerprint;
    }

    /// <summary>Gives the live paths their owners, modes and times.</summary>
    public void SetMetadata()
    {
        using var paths = new TreePatcher(home);
        foreach (var (path, file) in wanted)
        {
            var (parent, name) = Resolve(paths, path);
            var stat = parent.Stat(name) ?? throw LiveFile.Replaced(homePath[1..] + path);
            var live = LiveListing.Describe("", stat);
            var isOtherOwner = _isRoot && (live.User, live.Group) != (file.User, file.Group);
            if (
                isOtherOwner
                && Libc.ChangeOwnerIn(parent.Handle, DiskFolder.NameOf(name), file.User, file.Group, Libc.SymlinkNoFollow) != 0
            )
            {
                throw new DiskException(homePath[1..] + path, Libc.LastError());
            }

            // Only root can change a folder that it may not write to, and a new owner clears the set-id bits.
            var mode = stat.IsFolder && !_isRoot ? file.Mode | OwnerAccess : file.Mode;
            if (!stat.IsLink && (isOtherOwner || (live.Mode, live.WrittenSeconds) != (mode, file.WrittenSeconds)))
            {
                using var handle = parent.Read(name) ?? throw LiveFile.Replaced(homePath[1..] + path);
                File.SetUnixFileMode(handle, mode);
                File.SetLastWriteTimeUtc(handle, DateTimeOffset.FromUnixTimeSeconds(file.WrittenSeconds).UtcDateTime);
            }
        }
    }

    /// <summary>Links and new metadata have changed the stamps of the unchanged files.</summary>
    public void SaveHashes(CancellationToken cancel)
    {
        using var paths = new TreePatcher(home);
        foreach (var path in _unchanged)
        {
            var (parent, name) = Resolve(paths, path);
            if (parent.Stat(name) is { } stat && FileTime.Unpack(stat.Written).Seconds == wanted[path].WrittenSeconds)
            {
                _listing.Hashes.Remember(path, LiveListing.StampOf(stat), MountedFile.HashOf(wanted[path].Fingerprint));
            }
        }

        if (!cancel.IsCancellationRequested)
        {
            _listing.Hashes.Save();
        }
    }

    private static bool IsValid(KeyValuePair<string, ListedFile> file) =>
        file.Value.WrittenSeconds >= 0
        && file.Value.WrittenSeconds <= MaxSeconds
        && (file.Key.Length == 0 || (HomePath.IsValid(file.Key) && file.Key == $"/{string.Join('/', HomePath.Split(file.Key))}"));

    private (DiskFolder Parent, string Name) Resolve(TreePatcher paths, string path) =>
        paths.Resolve(CopyProcess.ToDiskName(homePath[1..] + path));
}

using System.Runtime.InteropServices;
using Pryvd.Agent.Drivers;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Images;

/// <summary>
/// Prepares a container's data folders and uploaded files before it starts. Also records which folder is mounted at each path. If
/// a mount is later removed from the component file but the image declares a volume there, the container still finds its data.
/// </summary>
/// <param name="isTrusted">Whether the image's volumes may lie inside other mounted folders.</param>
internal sealed partial class ContainerFolders(ContainerRequest container, ImageInfo image, bool isTrusted = true)
{
    /// <summary>
    /// Separates the two paths recorded for each mount: the folder that the component file implies, and the folder actually used.
    /// </summary>
    private const char Separator = '\n';

    private readonly IReadOnlyList<string> _targets =
    [
        .. NodeImages
            .Targets(container.Data, image.Volumes, container.Folders)
            .Except(CacheMount.AllIn(container.Settings).Select(cache => cache.Target)),
    ];

    /// <summary>
    /// Prepares the container's data folders and file bundles, and returns their mounts. Must not be called concurrently for the
    /// same instance data folder.
    /// </summary>
    /// <exception cref="IOException">A folder cannot be created.</exception>
    public List<ContainerMount> Prepare()
    {
        if (_targets.Any(target => target.Contains(Separator, StringComparison.Ordinal)))
        {
            throw new IOException("The image declares a volume with a line break in its path. Correct its VOLUME instruction.");
        }

        var caches = CacheVolumes.Prepare(container, image);
        var located = container.PartFolder.Length > 0 && _targets.Count > 0 ? Locate() : container;
        var readOnly = container.Settings.GetValueOrDefault(ContainerSettings.ReadOnlyData, []);

        // Outer folders come first, so that they are populated from the image before nested folders are created.
        var mounts = _targets
            .Where(target => IsData(target) || container.Bundles.All(bundle => bundle.Mount != target))
            .Where(target => container.FileMounts.All(file => file.Target != target))
            .OrderBy(target => located.HomePathOf(target).Length)
            .Select(target => new ContainerMount(FolderOf(located, target), target, readOnly.Contains(target)))
            .Concat(caches)
            .ToList();
        mounts.AddRange(
            container
                .Bundles.Where(bundle => !IsData(bundle.Mount))
                .Select(bundle => new ContainerMount(PathOf(bundle), bundle.Mount, IsReadOnly: true))
        );
        mounts.Concat(container.FileMounts).ToList().ForEach(mount => CreateMountPoint(mount, mounts));
        return mounts;
    }

    /// <summary>Renames a file, link or folder, and replaces an existing file or link. Links are not followed.</summary>
    public static void Rename(string from, string to)
    {
        if (RenameEntry(from, to) != 0)
        {
            throw new IOException($"{from} could not be moved to {to}: {Libc.LastError()}.");
        }
    }

    private bool IsData(string target) => container.Data.Contains(target, StringComparer.Ordinal);

    private string PathOf(BundleSpec bundle) => UnpackedBundle.PathOf(container.Version, bundle.Sha256);

    private string FolderOf(ContainerRequest located, string target)
    {
        var (homePath, bundle) = (located.HomePathOf(target), container.Bundles.FirstOrDefault(item => item.Mount == target));
        if (container.WritableFiles.Contains(homePath[1..], StringComparer.Ordinal))
        {
            return NodeImages.FolderOf(located, target, image);
        }

        var isNew = !Directory.Exists(container.Home + homePath);
        var isFilled = bundle is null && !container.Settings.GetValueOrDefault(ContainerSettings.NoCopy, []).Contains(target);
        var folder = NodeImages.FolderOf(located, target, image, isFilled);
        MountedContent.Update(located, homePath, isNew, isFile: false, rule =>
            bundle is not null
            && new BundleCopy(container.Home, homePath, image.Account).Update(PathOf(bundle), bundle.Sha256, rule)
        );
        return folder;
    }

    /// <summary>
    /// Chooses the host folder for each of the container's data paths, and saves the choice on disk. Returns the container
    /// request with these folders filled in.
    /// </summary>
    private ContainerRequest Locate()
    {
        var recordPath = HomeState.PathOf(container.Home, "mounts", container.PartFolder);
        var isLegacyHome = IsLegacyHome(Path.GetDirectoryName(recordPath)!);
        var previous = HomeState.Read(recordPath);
        var located = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var target in _targets.OrderBy(target => target.Length))
        {
            var own = container.HomePathOf(target);
            var last = previous?.GetValueOrDefault(target)?.Split(Separator);
            var used = last is [var lastOwn, var lastUsed] && lastOwn == own ? lastUsed : null;
            used ??= container.Folders.ContainsKey(target)
                ? LocateNamed(target, own, mayHaveLegacyData: previous is null && isLegacyHome)
                : LocateImageVolume(target, own, last?[^1]);
            located[target] = used;
        }

        if (!isTrusted)
        {
            NestedVolumes.Separate(container, located);
        }

        var record = new Dictionary<string, string>(StringComparer.Ordinal);
        var folders = container.Folders.ToDictionary(StringComparer.Ordinal);
        foreach (var (target, used) in located)
        {
            var own = container.HomePathOf(target);
            record[target] = $"{own}{Separator}{used}";
            if (used != own)
            {
                folders[target] = used[1..];
            }
        }

        if (previous is null || record.Count != previous.Count || record.Except(previous).Any())
        {
            HomeState.Write(recordPath, record);
        }

        return container with
        {
            Folders = folders,
        };
    }

    /// <summary>
    /// Returns the folder for a volume that only the image declares, not the component file. Normally this is a folder private to
    /// the container. If that does not exist yet, the data last mounted at the same path is reused, as in Docker Compose.
    /// </summary>
    private string LocateImageVolume(string target, string own, string? lastUsed)
    {
        if (Directory.Exists(container.Home + own))
        {
            return own;
        }

        return lastUsed ?? (InsideOuterFolder(target) is { } inside && HasFiles(inside) ? inside : own);
    }

    /// <summary>
    /// If a container path lies inside another mounted path, returns its location in the instance's data folder. Otherwise
    /// returns null.
    /// </summary>
    private string? InsideOuterFolder(string target) =>
        _targets.Where(other => IsBelow(target, other) && WasMounted(other)).MaxBy(other => other.Length) is { } outer
            ? container.HomePathOf(outer) + target[outer.Length..]
            : null;

    private bool WasMounted(string target) =>
        container.Folders.GetValueOrDefault(target, "").Contains('/', StringComparison.Ordinal)
        || !_targets.Any(other => IsBelow(target, other));

    private bool HasFiles(string homePath) =>
        IsFolder(container.Home, homePath) && Directory.EnumerateFileSystemEntries(container.Home + homePath).Any();

    /// <summary>Whether the path is a folder that is reached without following a link.</summary>
    private static bool IsFolder(string root, string path) =>
        path.Length == 0
        || (IsFolder(root, path[..path.LastIndexOf('/')]) && FileStat.FromPath(root + path) is { IsFolder: true });

    /// <summary>
    /// Creates a mount point in advance, because the container engine cannot create one inside a read-only mount.
    /// </summary>
    private static void CreateMountPoint(ContainerMount mount, List<ContainerMount> all)
    {
        if (
            all.Where(other => IsBelow(mount.Target, other.Target)).MaxBy(other => other.Target.Length)
            is not { IsReadOnly: true } outer
        )
        {
            return;
        }

        var path = "";
        foreach (var name in mount.Target[outer.Target.Length..].Split('/', StringSplitOptions.RemoveEmptyEntries))
        {
            path = $"{path}/{name}";
            using var pinned = PinnedPath.Open(outer.Source, path);
            if (pinned is null || FileStat.FromPath(outer.Source) is not { IsFolder: true })
            {
                return;
            }

            if (FileStat.FromPath(pinned.Path) is not null)
            {
                continue;
            }

            if (path == mount.Target[outer.Target.Length..] && File.Exists(mount.Source))
            {
                File.OpenHandle(pinned.Path, FileMode.CreateNew, FileAccess.Write).Dispose();
            }
            else
            {
                pinned.CreateFolder(NodeImages.FolderMode);
            }
        }
    }

    private static bool IsBelow(string path, string folder) => path.StartsWith($"{folder}/", StringComparison.Ordinal);

    [DllImport("libc", EntryPoint = "rename", SetLastError = true)]
    private static extern int RenameEntry(
        [MarshalAs(UnmanagedType.LPUTF8Str)] string from,
        [MarshalAs(UnmanagedType.LPUTF8Str)] string to
    );
}

using System.Diagnostics;
using Pryvd.Agent.Core;
using Pryvd.Hosting;

namespace Pryvd.Agent.Artifacts;

/// <summary>
/// Manages the folders into which component versions are unpacked. A marker file is written when unpacking is complete, and a
/// folder without this file is unpacked again. An unneeded version is kept for a while in case of a rollback. It is then deleted
/// in the background, because deletion can take minutes.
/// </summary>
internal sealed class VersionFolders(AgentPaths paths)
{
    public const string StagingSuffix = ".new";

    private const string ReadySuffix = ".ready";

    /// <summary>Name prefix of folders that are being deleted.</summary>
    private const string TrashPrefix = "gone-";

    private readonly Lock _gate = new();
    private readonly List<string> _acquired = [];
    private readonly Dictionary<string, long> _unneededSince = new(StringComparer.Ordinal);
    private AgentEffect.KeepVersions? _needed;
    private HashSet<string> _preloaded = [];

    /// <summary>How long to keep an unused component version that may be needed again.</summary>
    public TimeSpan ShortRetention { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// Sets which component versions must stay on disk. No version is deleted before the first call of this method.
    /// </summary>
    public void SetNeeded(AgentEffect.KeepVersions needed)
    {
        lock (_gate)
        {
            _needed = needed;
        }
    }

    /// <summary>Sets which versions stay on disk because their instances may fail over to this node.</summary>
    public void SetPreloaded(IEnumerable<VersionKey> keys)
    {
        lock (_gate)
        {
            _preloaded = [.. keys.Select(paths.Version)];
        }
    }

    /// <summary>Protects the version's folder from deletion until <see cref="Release"/> is called.</summary>
    /// <returns>True if the version is ready. A folder with the same content under another version number is reused.</returns>
    public bool Acquire(VersionKey key)
    {
        lock (_gate)
        {
            var folder = paths.Version(key);
            _acquired.Add(folder);
            if (IsReady(folder))
            {
                return true;
            }

            var sameContent = Folders($"{paths.Versions}/{key.Component}")
                .FirstOrDefault(other =>
                    other.EndsWith($"-{key.Content}", StringComparison.Ordinal) && IsReady(other) && !IsInUse(other)
                );
            if (sameContent is null || Path.Exists(folder))
            {
                return false;
            }

            // Reuses the existing folder through a symbolic link. Renaming the folder is unsafe, because the component's prepare
            // steps may have written the folder's path into its files.
            Directory.CreateSymbolicLink(folder, new DirectoryInfo(sameContent).LinkTarget ?? Path.GetFileName(sameContent));
            MarkReady(key);
            return true;
        }
    }

    /// <summary>Returns the folders of a component's completely installed versions.</summary>
    public static List<string> ReadyOf(AgentPaths paths, string component) =>
        [.. Folders($"{paths.Versions}/{component}").Where(IsReady)];

    public void MarkReady(VersionKey key) =>
        DurableFile.Write(paths.Version(key) + ReadySuffix, [], UnixFileMode.UserRead | UnixFileMode.UserWrite);

    public void Release(VersionKey key)
    {
        lock (_gate)
        {
            _acquired.Remove(paths.Version(key));
        }
    }

    /// <summary>Deletes versions that are not needed and whose retention has expired.</summary>
    /// <param name="retentionOf">
    /// Given a component name and a version's content hash, returns how long to keep that version.
    /// </param>
    /// <param name="beforeDelete">Called for each folder just before it is deleted.</param>
    /// <exception cref="IOException">A folder could not be deleted.</exception>
    public void Prune(Func<string, string, VersionRetention> retentionOf, Action<string> beforeDelete)
    {
        foreach (var folder in Folders(paths.Versions).SelectMany(Folders))
        {
            if (MoveToTrash(folder, retentionOf) is { } trashPath)
            {
                if (new DirectoryInfo(trashPath).LinkTarget is null)
                {
                    beforeDelete(trashPath);
                }

                DirectoryTree.Delete(trashPath);
            }
        }

        lock (_gate)
        {
            foreach (var component in Folders(paths.Versions).Except(_acquired.Select(folder => Path.GetDirectoryName(folder)!)))
            {
                if (!Directory.EnumerateFileSystemEntries(component).Any())
                {
                    Directory.Delete(component);
                }
            }
        }
    }

    /// <summary>Renames an expired folder, so that its slow deletion does not block the original name.</summary>
    /// <returns>The new path, or null if the folder is kept.</returns>
    private string? MoveToTrash(string folder, Func<string, string, VersionRetention> retentionOf)
    {
        var (component, name) = (Path.GetFileName(Path.GetDirectoryName(folder)!), Path.GetFileName(folder));
        if (name.StartsWith(TrashPrefix, StringComparison.Ordinal))
        {
            return folder;
        }

        lock (_gate)
        {
            if (_needed is null || IsInUse(folder))
            {
                _unneededSince.Remove(folder);
                return null;
            }

            _unneededSince.TryAdd(folder, Stopwatch.GetTimestamp());
            var retention = IsReady(folder)
                ? retentionOf(component, name[(name.IndexOf('-', StringComparison.Ordinal) + 1)..])
                : VersionRetention.None;
            if (
                retention == VersionRetention.UntilSettled
                || (retention == VersionRetention.Short && Stopwatch.GetElapsedTime(_unneededSince[folder]) < ShortRetention)
            )
            {
                return null;
            }

            _unneededSince.Remove(folder);
            File.Delete(folder + ReadySuffix);
            var trashPath = Path.Combine(Path.GetDirectoryName(folder)!, TrashPrefix + Path.GetRandomFileName());
            Directory.Move(folder, trashPath);
            return trashPath;
        }
    }

    /// <summary>
    /// Whether a component version's folder is still needed. It is needed while a process with that version number runs, even
    /// with different content, or while another version's folder links to it.
    /// </summary>
    private bool IsInUse(string folder)
    {
        var (component, finalPath) = (
            Path.GetDirectoryName(folder)!,
            folder.EndsWith(StagingSuffix, StringComparison.Ordinal) ? folder[..^StagingSuffix.Length] : folder
        );
        var name = Path.GetFileName(finalPath);
        return _acquired.Contains(finalPath)
            || _preloaded.Contains(finalPath)
            || (
                _needed is { } needed
                && (
                    needed.Needed.Any(key => paths.Version(key) == finalPath)
                    || needed.Running.Any(run =>
                        run.Component == Path.GetFileName(component)
                        && name.StartsWith($"{run.Version}-", StringComparison.Ordinal)
                    )
                )
            )
            || Folders(component).Any(other => new DirectoryInfo(other).LinkTarget == name);
    }

    private static bool IsReady(string folder) => Directory.Exists(folder) && File.Exists(folder + ReadySuffix);

    private static string[] Folders(string path) => Directory.Exists(path) ? Directory.GetDirectories(path) : [];
}

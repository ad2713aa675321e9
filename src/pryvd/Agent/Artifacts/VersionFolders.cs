using System.Diagnostics;
using Pryvd.Agent.Core;
using Pryvd.Hosting;

namespace Pryvd.Agent.Artifacts;

/// <summary>
/// Manages the folders of unpacked versions. The marker file next to a folder is written last, and a version without one is
/// unpacked again. Unneeded versions are kept for a while in case of a rollback. They are deleted in the background, because that
/// can take minutes.
/// </summary>
internal sealed class VersionFolders(AgentPaths paths)
{
    public const string Unfinished = ".new";

    private const string Ready = ".ready";

    /// <summary>Name prefix of folders that are being deleted.</summary>
    private const string Gone = "gone-";

    private readonly Lock _gate = new();
    private readonly List<string> _making = [];
    private readonly Dictionary<string, long> _unneededSince = new(StringComparer.Ordinal);
    private AgentEffect.KeepVersions? _needed;

    /// <summary>How long to keep an unused version that may be needed again.</summary>
    public TimeSpan ShortStay { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>Sets the versions to keep. Nothing is deleted before the first call.</summary>
    public void Need(AgentEffect.KeepVersions needed)
    {
        lock (_gate)
        {
            _needed = needed;
        }
    }

    /// <summary>Protects the version's folder from deletion until <see cref="End"/> is called.</summary>
    /// <returns>True if the version is ready. A folder with the same content under another version number is reused.</returns>
    public bool Begin(VersionKey key)
    {
        lock (_gate)
        {
            var folder = paths.Version(key);
            _making.Add(folder);
            if (IsReady(folder))
            {
                return true;
            }

            var former = Folders($"{paths.Versions}/{key.Component}").FirstOrDefault(other => other.EndsWith($"-{key.Content}", StringComparison.Ordinal) && IsReady(other) && !IsInUse(other));
            if (former is null || Path.Exists(folder))
            {
                return false;
            }

            // Link instead of rename, because prepare steps may have written the folder's path into its files.
            Directory.CreateSymbolicLink(folder, new DirectoryInfo(former).LinkTarget ?? Path.GetFileName(former));
            Finish(key);
            return true;
        }
    }

    public void Finish(VersionKey key) => DurableFile.Write(paths.Version(key) + Ready, [], UnixFileMode.UserRead | UnixFileMode.UserWrite);

    public void End(VersionKey key)
    {
        lock (_gate)
        {
            _making.Remove(paths.Version(key));
        }
    }

    /// <summary>Deletes versions that are not needed and whose retention has expired.</summary>
    /// <param name="stayOf">Returns the retention for a component and the content hash of a version.</param>
    /// <param name="forget">Called for each folder just before it is deleted.</param>
    /// <exception cref="IOException">A folder could not be deleted.</exception>
    public void Tidy(Func<string, string, VersionStay> stayOf, Action<string> forget)
    {
        foreach (var folder in Folders(paths.Versions).SelectMany(Folders))
        {
            if (PutAside(folder, stayOf) is { } gone)
            {
                if (new DirectoryInfo(gone).LinkTarget is null)
                {
                    forget(gone);
                }

                WholeFolder.Delete(gone);
            }
        }
    }

    /// <summary>Renames an expired folder, so that its slow deletion does not block the original name.</summary>
    /// <returns>The new path, or null if the folder is kept.</returns>
    private string? PutAside(string folder, Func<string, string, VersionStay> stayOf)
    {
        var (component, name) = (Path.GetFileName(Path.GetDirectoryName(folder)!), Path.GetFileName(folder));
        if (name.StartsWith(Gone, StringComparison.Ordinal))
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
            var stay = IsReady(folder) ? stayOf(component, name[(name.IndexOf('-', StringComparison.Ordinal) + 1)..]) : VersionStay.None;
            if (stay == VersionStay.UntilSettled || (stay == VersionStay.Short && Stopwatch.GetElapsedTime(_unneededSince[folder]) < ShortStay))
            {
                return null;
            }

            _unneededSince.Remove(folder);
            File.Delete(folder + Ready);
            var gone = Path.Combine(Path.GetDirectoryName(folder)!, Gone + Path.GetRandomFileName());
            Directory.Move(folder, gone);
            return gone;
        }
    }

    /// <summary>
    /// Running versions are matched by version number only. A folder that another version links to is in use until that link is
    /// deleted.
    /// </summary>
    private bool IsInUse(string folder)
    {
        var (component, whole) = (Path.GetDirectoryName(folder)!, folder.EndsWith(Unfinished, StringComparison.Ordinal) ? folder[..^Unfinished.Length] : folder);
        var name = Path.GetFileName(whole);
        return _making.Contains(whole)
            || (_needed is { } needed && (needed.Needed.Any(key => paths.Version(key) == whole)
                || needed.Running.Any(run => run.Component == Path.GetFileName(component) && name.StartsWith($"{run.Version}-", StringComparison.Ordinal))))
            || Folders(component).Any(other => new DirectoryInfo(other).LinkTarget == name);
    }

    private static bool IsReady(string folder) => Directory.Exists(folder) && File.Exists(folder + Ready);

    private static string[] Folders(string path) => Directory.Exists(path) ? Directory.GetDirectories(path) : [];
}

using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Sessions;

namespace Pryvd.Agent.Data;

/// <summary>
/// Applies an operator's decision about an instance whose data is missing. The marker file that identifies the data folder is
/// written last, and the instance cannot start until this file exists.
/// </summary>
internal sealed partial class HomeFolders
{
    /// <summary>
    /// The errno value EXDEV, for a rename between two mounts. This error can occur even on a single disk, because systemd gives
    /// the daemon a separate mount of the data folder.
    /// </summary>
    private const int CrossDeviceError = 18;

    /// <summary>Creates an empty data folder for the instance.</summary>
    /// <returns>
    /// Where the data folder's unrecognized files were moved to (files without a marker file), or null if there were none.
    /// </returns>
    /// <exception cref="IOException">The instance's data is not missing, or the folder cannot be created.</exception>
    public string? ResetToEmpty(Assignment assignment)
    {
        RequireLost(assignment);
        var retired = CopyStore.PutAside(paths.Home(assignment.Instance));
        Ensure(assignment with { HomeMade = false });
        return retired;
    }

    /// <summary>Moves a local folder into place as the instance's data folder.</summary>
    /// <param name="from">
    /// Absolute path of the folder that holds the data. It may be the instance's data folder itself, if only the metadata file in
    /// it is missing.
    /// </param>
    /// <param name="isHome">Returns whether the given instance's data is supposed to be on this node.</param>
    /// <param name="marker">The folder's metadata, as returned by <see cref="MarkerOf"/>. It shows how old the data is.</param>
    /// <exception cref="IOException">The instance's data is not missing, the folder cannot be adopted, or a disk operation
    /// failed.</exception>
    public void Adopt(Assignment assignment, string from, Func<InstanceId, bool> isHome, HomeMarker? marker)
    {
        var (source, home) = (RequireAdoptable(assignment, from, isHome), paths.Home(assignment.Instance));
        if (source != home)
        {
            if (HomeMarker.Read(home) is not null)
            {
                // The existing folder holds an older copy of the instance's data. Move it aside.
                CopyStore.PutAside(home);
            }

            CopyStore.Adopt(() => Move(source, home), home);
        }

        // The data may come from another machine with different user ids.
        OwnershipMapper.Remap(home, assignment);

        // The data may come from a backup that was taken while writes were blocked. The 'thaw' hook must therefore run to unblock
        // them.
        new PendingThaws(paths).Write(assignment.Instance);
        HomeMarker.ForRestoredCopy(clusterId, assignment, clock.GetUtcNow(), marker).Write(home);
        Ensure(assignment with { HomeMade = true });
    }

    /// <summary>Checks that <see cref="Adopt"/> would accept the folder, without changing anything.</summary>
    /// <returns>The folder's normalized path.</returns>
    /// <exception cref="IOException">
    /// The instance still has its data, or the folder cannot be used as its data folder.
    /// </exception>
    public string RequireAdoptable(Assignment assignment, string from, Func<InstanceId, bool> isHome)
    {
        RequireLost(assignment);
        OwnershipMapper.RequireUsers(assignment);
        var (source, home) = (Path.TrimEndingDirectorySeparator(Path.GetFullPath(from)), paths.Home(assignment.Instance));
        if (!Directory.Exists(source) || new DirectoryInfo(source).LinkTarget is not null)
        {
            throw new IOException(
                $"{source} is not a folder on this node{(Path.Exists(source) ? "; name the folder itself, not a file or a link" : "")}."
            );
        }

        if (source != home)
        {
            RequireUnused(source, isHome);
            RequireNotOwnedByOtherNode(assignment, source);
        }

        return source;
    }

    /// <summary>
    /// Reads the marker file that identifies a data folder. Returns null if the file belongs to another instance or cluster,
    /// because it then says nothing about the users removed from this instance.
    /// </summary>
    public HomeMarker? MarkerOf(Assignment assignment, string folder) =>
        HomeMarker.TryRead(folder) is { } marker
        && marker.ClusterId == clusterId
        && InstanceId.TryParse(marker.Instance, out var owner)
        && owner.First == assignment.Instance.First
            ? marker
            : null;

    /// <summary>Throws unless the instance's data is missing.</summary>
    /// <exception cref="IOException">The data exists, or the instance stores no persistent data.</exception>
    public void RequireLost(Assignment assignment)
    {
        if (!assignment.Spec.KeepsData)
        {
            throw new IOException(
                $"{assignment.Instance} stores no persistent data: its file sets 'home: anywhere', so each start "
                    + "on another node begins with an empty folder."
            );
        }

        if (HomeMarker.Read(paths.Home(assignment.Instance)) is { } marker && marker.IsHomeOf(assignment))
        {
            throw new IOException(
                $"{assignment.Instance} already has its data in {paths.Home(assignment.Instance)}; nothing was changed. "
                    + "To replace that data, stop the project and move the folder away first."
            );
        }
    }

    /// <summary>
    /// Rejects a folder that the operating system, pryvd or another instance uses. Inside pryvd's data directory, only orphaned
    /// instance folders can be adopted.
    /// </summary>
    private void RequireUnused(string source, Func<InstanceId, bool> isHome)
    {
        var isOfMachine =
            Path.GetDirectoryName(source) is null or "/" || paths.Data.StartsWith($"{source}/", StringComparison.Ordinal);
        var isOfNode = $"{source}/".StartsWith($"{paths.Data}/", StringComparison.Ordinal);
        var isOrphanedHome =
            Path.GetDirectoryName(Path.GetDirectoryName(source)) == paths.Homes
            && !(InstanceId.TryParse(Path.GetRelativePath(paths.Homes, source), out var instance) && isHome(instance));
        if (isOfMachine || (isOfNode && !isOrphanedHome))
        {
            throw new IOException($"{source} is in use by the machine, pryvd or another project; nothing was changed.");
        }
    }

    /// <summary>
    /// Rejects a folder inside the data directory of another daemon on this machine, because that daemon's instances may be
    /// running. A folder that belongs to this instance is allowed, so that data can be recovered from this node's previous data
    /// directory.
    /// </summary>
    private void RequireNotOwnedByOtherNode(Assignment assignment, string source)
    {
        for (var parent = source; parent is not null; parent = Path.GetDirectoryName(parent))
        {
            if (
                parent != paths.Data
                && File.Exists(DataFolder.Create(parent, null).LocalPath)
                && source != new AgentPaths(parent).Home(assignment.Instance)
            )
            {
                var copy = $"{paths.Home(assignment.Instance)}.copy";
                throw new IOException(
                    $"{source} belongs to another node, whose data folder is {parent}; nothing was changed. To use a "
                        + $"copy of the folder, run 'cp -aT {source} {copy}' and pass {copy} with --from."
                );
            }
        }
    }

    private void Move(string source, string home)
    {
        if (Path.Exists(home) && (!Directory.Exists(home) || Directory.EnumerateFileSystemEntries(home).Any()))
        {
            throw new IOException(
                $"{home} already contains files that pryvd did not create, and pryvd never merges folders. If these "
                    + "files are the project's data, pass that folder with --from. Otherwise move the folder away first."
            );
        }

        DurableFile.CreateFolder(paths.Homes);
        DurableFile.CreateFolder(Path.GetDirectoryName(home)!);
        if (Directory.Exists(home))
        {
            Directory.Delete(home);
        }

        try
        {
            CopyStore.Rename(source, home);
        }
        catch (IOException failure) when ((failure.HResult & 0xffff) == CrossDeviceError)
        {
            throw new IOException(
                FileStat.FromPath(source)?.Device == FileStat.FromPath(Path.GetDirectoryName(home)!)?.Device
                    ? $"The daemon can only move folders that are already in {paths.Data}. First move the folder with "
                        + $"'mv -T {source} {home}.copy', which is instant. Then pass {home}.copy with --from."
                    : $"{source} is on a different disk than {home}. Copy it with 'cp -aT {source} {home}.copy', and then pass {home}.copy with --from."
            );
        }

        DurableFile.Flush(Path.GetDirectoryName(home)!);
        DurableFile.Flush(Path.GetDirectoryName(source)!);
    }
}

using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;

namespace Pryvd.Agent.Data;

/// <summary>An instance's data folder was created earlier, but the metadata file that identifies it is now missing.</summary>
internal sealed class DataLostException(string message) : Exception(message);

/// <summary>The migration of a compose project has not finished copying its data into the instance's data folder.</summary>
internal sealed class AwaitingTakeOverException(string message) : IOException(message);

/// <summary>
/// Manages the data folders of instances. A persistent folder is created only if the cluster says that the instance never had
/// one, and this class never deletes it. A scratch folder is created and deleted with its instance.
/// </summary>
internal sealed partial class HomeFolders(AgentPaths paths, string clusterId, TimeProvider clock)
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
    private static readonly string[] Shared = ["components", "files", "homes", "scratch"];

    private const UnixFileMode Traversable = OwnerOnly | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    /// <summary>Maximum number of data folders that the leader accepts in one report.</summary>
    private const int MaxListedHomes = 10_000;

    private List<string>? _marked;
    private HomeList _homes = HomeList.NotScanned;

    public MarkerKeeper Markers { get; } = new(paths, clusterId, clock);

    /// <summary>Ensures that the instance's folder exists and belongs to the instance.</summary>
    /// <returns>A warning if the folder already contained data, and otherwise null.</returns>
    /// <exception cref="DataLostException">
    /// The instance's data folder was created earlier, but its marker file is now missing.
    /// </exception>
    /// <exception cref="IOException">The folder cannot be created, or belongs to another cluster.</exception>
    public string? Ensure(Assignment assignment)
    {
        if (assignment.Parent is { } parent)
        {
            return EnsurePart(assignment, parent with { HomeMade = assignment.HomeMade });
        }

        var folder = paths.DataOf(assignment);
        var isNew = !Directory.Exists(folder) && CopiedHome.Find(paths, assignment) is null;
        var retired = assignment.Spec.KeepsData ? EnsureHome(assignment, folder) : null;

        // Looks up the component's Unix account only after creating the data folder. If the account is missing on this node, the
        // instance then still has a data folder and can be moved to another node.
        var account = assignment.Spec is { User: { } user, Image: null } ? UserAccount.Find(user) : null;
        if (account is not null)
        {
            AllowTraversal(
                paths.Data,
                $"{paths.Homes}/{assignment.Instance.Component}",
                $"{paths.Scratches}/{assignment.Instance.Component}"
            );
        }

        Directory.CreateDirectory(folder, OwnerOnly);
        if (assignment.Spec.Image is not null)
        {
            RestrictToRoot(folder);
        }
        else if (isNew)
        {
            new OriginalOwners(folder).Discard();
            account?.Chown(folder, recursive: false);
        }
        else
        {
            HomeOwnership.Ensure(folder, account, assignment.Spec.KeepsData ? HomeMarker.Read(folder) : null);
        }

        return retired;
    }

    /// <summary>
    /// Creates the subfolder for one of the instance's programs if it is missing. The data folder that contains it is owned by
    /// root. Subfolders for containers are created later, when the container starts.
    /// </summary>
    private string? EnsurePart(Assignment assignment, Assignment parent)
    {
        var root = paths.RootOf(assignment);
        var retired = parent.Spec.KeepsData ? EnsureHome(parent, root) : null;
        Directory.CreateDirectory(root, OwnerOnly);
        RestrictToRoot(root);
        if (parent.Spec.Parts.Any(part => part is { Image: null, User: not null }))
        {
            AllowTraversal(paths.Data, Path.GetDirectoryName(root)!);
            MakeTraversable(root);
        }

        if (assignment.Spec.Image is null)
        {
            EnsurePartFolder(
                root,
                paths.DataOf(assignment),
                assignment.Spec.User is { } user ? UserAccount.Find(user) : null,
                isExclusive: !assignment.Spec.Folders.ContainsKey("")
            );
        }

        return retired;
    }

    /// <summary>Creates the folder of one of an instance's programs (parts), and sets its owner.</summary>
    /// <param name="isExclusive">
    /// False for a named folder that several programs share, possibly as different Unix users. The owner of a shared folder is
    /// set only when the folder is created.
    /// </param>
    private static void EnsurePartFolder(string root, string folder, UserAccount? account, bool isExclusive)
    {
        var parent = Path.GetDirectoryName(folder)!;
        if (parent != root)
        {
            Directory.CreateDirectory(parent, OwnerOnly);
            RequireNoForeignLink(parent);
            if (Libc.EffectiveUser() == 0)
            {
                UserAccount.Root.Chown(parent, recursive: false);
            }

            MakeTraversable(parent);
        }

        var isNew = !Directory.Exists(folder);
        Directory.CreateDirectory(folder, OwnerOnly);
        RequireNoForeignLink(folder);
        if (isNew)
        {
            account?.Chown(folder, recursive: false);
        }
        else if (isExclusive)
        {
            HomeOwnership.Ensure(folder, account, marker: null);
        }
    }

    /// <summary>
    /// Rejects a symbolic link that root does not own. An earlier version of the component may have owned the whole data folder
    /// and created such a link.
    /// </summary>
    /// <exception cref="IOException">The path is a link owned by another user.</exception>
    private static void RequireNoForeignLink(string folder)
    {
        if (Libc.EffectiveUser() == 0 && FileStat.FromPath(folder) is { IsFolder: false, Owner: not 0 })
        {
            throw new IOException(
                $"{folder} is a symbolic link that the project created earlier, and pryvd does not follow it. Delete the link."
            );
        }
    }

    /// <summary>
    /// Lists the instances whose data folders are on this node, by reading the metadata file in each folder. A folder whose file
    /// is unreadable is included; the error is reported when the folder is used.
    /// </summary>
    public HomeList All()
    {
        try
        {
            var marked = Directory.Exists(paths.Homes)
                ? Directory
                    .GetDirectories(paths.Homes)
                    .SelectMany(Directory.GetDirectories)
                    .Where(folder => File.Exists($"{folder}/{HomeMarker.FileName}"))
                    .Order(StringComparer.Ordinal)
                    .ToList()
                : [];
            if (_marked is null || !marked.SequenceEqual(_marked))
            {
                (_marked, _homes) = (marked, ToHomeList([.. marked.Select(HomeAt).OfType<InstanceId>().Take(MaxListedHomes)]));
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The scan failed because folders are being moved or the disk is failing. Keep the previous list of data folders
            // until the next scan, so that no data is wrongly reported as missing.
        }

        return _homes;
    }

    private static HomeList ToHomeList(IReadOnlyList<InstanceId> homes) =>
        homes.Count == 0
            ? HomeList.Empty
            : new HomeList(
                BinaryPrimitives.ReadInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', homes)))),
                homes
            );

    private InstanceId? HomeAt(string folder)
    {
        if (!InstanceId.TryParse(Path.GetRelativePath(paths.Homes, folder), out var instance))
        {
            return null;
        }

        try
        {
            return
                HomeMarker.Read(folder) is { } marker && marker.ClusterId == clusterId && marker.Instance == instance.ToString()
                ? instance
                : null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return instance;
        }
    }

    /// <summary>
    /// Checks that a data folder contains the instance's complete data. Must be called before the instance is started, copied or
    /// backed up.
    /// </summary>
    /// <returns>An error message with recovery instructions, or null if the data is complete.</returns>
    /// <exception cref="IOException">The marker file that identifies the data folder cannot be read.</exception>
    public static string? FindDataError(Assignment assignment, string folder) =>
        FindDataError(assignment, folder, HomeMarker.Read(folder));

    private static string? FindDataError(Assignment assignment, string folder, HomeMarker? marker)
    {
        if (marker is { FilledBy: not null })
        {
            return $"{folder} does not have all its data yet: {StatusReasons.AwaitingTakeOver}.";
        }

        if (marker is not null && marker.IsHomeOf(assignment))
        {
            return null;
        }

        var fromStandby = assignment.Standby is null
            ? ""
            : $"from its standby with '{Suggestion.Failover.For(assignment)}', which loses "
                + $"{StandbyLoss.Describe(assignment)}, ";
        var problem = marker is null
            ? $"does not exist or lacks its marker {HomeMarker.FileName}"
            : $"is an older copy, from before job {assignment.HomeJob} moved the data here";
        return marker?.Job >= assignment.HomeJob
            ? $"{folder} is on a disk that was restored from an old image, and newer data may exist. Continue "
                + $"{assignment.Instance} {fromStandby}from its last backup with "
                + $"'{Suggestion.BackupRestore.For(assignment)}', or from this data with '{Suggestion.Adopt.For(assignment.Instance)} --from "
                + $"{folder}'."
            : $"{folder} "
                + $"{problem}. "
                + $"Restore the folder or mount its disk, and {assignment.Instance} starts automatically. Alternatively, use "
                + $"another folder on this node with '{Suggestion.Adopt.For(assignment.Instance)} --from FOLDER', restore a "
                + $"backup with '{Suggestion.BackupRestore.For(assignment)}', or start it empty with "
                + $"'{Suggestion.ForgetData.For(assignment.Instance)}'.";
    }

    /// <summary>Deletes the scratch folder of an instance that is no longer assigned to this node.</summary>
    /// <returns>The path of the instance's persistent data folder, which is not deleted. Null if there is none.</returns>
    public string? CleanUp(InstanceId instance)
    {
        if (Directory.Exists(paths.Scratch(instance)))
        {
            CopyStore.Delete(paths.Scratch(instance));
            new OriginalOwners(paths.Scratch(instance)).Discard();
        }

        return Directory.Exists(paths.Home(instance)) ? paths.Home(instance) : null;
    }

    /// <summary>
    /// Lets other Unix users traverse pryvd's data directory to reach their own folders, without permission to list or read
    /// anything else.
    /// </summary>
    public static void AllowTraversal(string data, params ReadOnlySpan<string> below)
    {
        foreach (
            var entry in new DirectoryInfo(data)
                .GetFileSystemInfos()
                .Where(entry => entry is FileInfo || !Shared.Contains(entry.Name))
        )
        {
            try
            {
                entry.UnixFileMode &= entry is FileInfo ? UnixFileMode.UserRead | UnixFileMode.UserWrite : OwnerOnly;
            }
            catch (IOException failure) when (failure is FileNotFoundException or DirectoryNotFoundException)
            {
                // Other tasks create and delete temporary files here.
            }
        }

        MakeTraversable(data);
        foreach (var folder in below)
        {
            Directory.CreateDirectory(folder);
            MakeTraversable(Path.GetDirectoryName(folder)!);
            MakeTraversable(folder);
        }
    }

    /// <summary>
    /// Makes a data folder accessible only to root, which creates the containers' folders inside it. The folder may have belonged
    /// to another Unix user before.
    /// </summary>
    private static void RestrictToRoot(string folder)
    {
        if (Libc.EffectiveUser() == 0)
        {
            UserAccount.Root.Chown(folder, recursive: false);
            File.SetUnixFileMode(folder, OwnerOnly);
        }
    }

    private static void MakeTraversable(string folder) => File.SetUnixFileMode(folder, Traversable);

    private string? EnsureHome(Assignment assignment, string folder)
    {
        if (new SnapshotStorage(paths.HomesOf(assignment.Instance.Component)) is { NeedsMount: true } storage)
        {
            throw new DataLostException($"{storage.Image} is not mounted at {storage.Folder}; 'pryvd status' shows why.");
        }

        var warning = InstallCopiedHome(assignment);
        var repair = Markers.CheckForStart(assignment);
        var marker = HomeMarker.Read(folder);
        if (marker is not null && (marker.ClusterId != clusterId || marker.Instance != assignment.Instance.ToString()))
        {
            throw new IOException(
                $"{folder} contains the data of {marker.Instance} of cluster {marker.ClusterId}. The folder was not "
                    + $"changed. Move it away if {assignment.Instance} should run on this node."
            );
        }

        if (marker?.FilledBy is not null)
        {
            throw new AwaitingTakeOverException(FindDataError(assignment, folder, marker)!);
        }

        if (marker is { Generation: HomeMarker.NoAssignmentYet })
        {
            marker = marker with { Generation = assignment.Generation, Job = assignment.HomeJob };
            marker.Write(folder);
        }

        var mustExist = assignment.HomeMade && !(marker is null && assignment.Spec.HasNothingToLose);
        if ((mustExist || marker is not null) && FindDataError(assignment, folder, marker) is { } lost)
        {
            // The folder is a separately mounted disk with older data than expected. Report an I/O error, because reporting data
            // loss would trigger a failover to the standby copy. The mounted disk may hold newer data than the node's own disk.
            if (marker?.Generation < assignment.HomeFrom && FileStat.FromPath(folder) is { IsMountPoint: true })
            {
                throw new IOException(lost);
            }

            throw new DataLostException(lost);
        }

        if (mustExist)
        {
            return warning ?? repair;
        }

        if (marker is not null)
        {
            return marker.Generation == assignment.Generation
                ? null
                : $"{assignment.Instance} continues with the data that an earlier project named {assignment.Instance} "
                    + $"left in {folder}.";
        }

        var retired = CopyStore.PutAside(folder);
        DurableFile.CreateFolder(paths.Homes);
        if (File.Exists($"{paths.Homes}.img") && FileSystem.KindOf(paths.Homes) != FileSystemKind.Btrfs)
        {
            throw new IOException(
                $"{paths.Homes}.img is not mounted, and mounting it later would hide a new data folder. Run 'mount {paths.Homes}'."
            );
        }

        DurableFile.CreateFolder(Path.GetDirectoryName(folder)!);
        Subvolumes.CreateFolder(folder);
        HomeMarker.Write(folder, clusterId, assignment, clock.GetUtcNow());
        Markers.Check(assignment);
        return retired is null
            ? null
            : $"{assignment.Instance}: its data folder contained files without a marker file. They were moved to "
                + $"{retired}; 'pryvd data list' shows when they expire.";
    }

    /// <summary>
    /// Moves data that a job copied here into the instance's data folder, and writes the marker file that identifies the folder.
    /// Runs only after the job has assigned the instance to this node.
    /// </summary>
    /// <returns>A warning about data that was moved aside, or null.</returns>
    private string? InstallCopiedHome(Assignment assignment)
    {
        var folder = paths.Home(assignment.Instance);
        if (CopiedHome.Find(paths, assignment) is not { } copied)
        {
            return null;
        }

        // Ignore the staging folder if the data folder already has the data from this job or a later one. An old staging folder
        // can reappear when the disk is restored from an image. It must not replace data that an operator has chosen since.
        if (HomeMarker.TryRead(folder) is { } present && present.ClusterId == clusterId && present.Job >= assignment.HomeJob)
        {
            return null;
        }

        // The data may have been copied while the instance's writes were blocked. The 'thaw' hook must therefore run to unblock
        // them.
        new PendingThaws(paths).Write(assignment.Instance);
        var marker = HomeMarker.Read(copied);
        var isOld =
            marker is { IsReturned: true }
            || copied == new StandbyFolder(paths.Standby(assignment.Instance)).TakenBy(assignment.HomeJob);
        (
            HomeMarker.ForRestoredCopy(clusterId, assignment, clock.GetUtcNow(), marker) with
            {
                Before = marker?.Before,
                IsReturned = isOld,
                ReplacedAt = marker?.ReplacedAt,
            }
        ).Write(copied);
        var retired = CopyStore.PutAside(folder);
        if (Directory.Exists(folder))
        {
            Directory.Delete(folder);
        }

        if (new StandbyFolder(paths.Standby(assignment.Instance)) is var standby && copied == standby.Mirrored)
        {
            FormerMirror.Create(standby, isPromoted: true);
        }

        CopyStore.Rename(copied, folder);
        new OriginalOwners(folder).Discard();
        CopiedHome.Delete(paths, assignment.Instance, assignment.HomeJob);
        DurableFile.Flush(Path.GetDirectoryName(folder)!);
        return retired is null
            ? null
            : $"{assignment.Instance}: an older copy of its data was moved to {retired}; 'pryvd data list' shows when it expires.";
    }
}

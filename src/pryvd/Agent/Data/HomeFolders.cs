using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Data;

/// <summary>A home was created earlier, but its marker is now missing.</summary>
internal sealed class DataLostException(string message) : Exception(message);

/// <summary>
/// Manages the folders in which instances keep their data. A home is created only if the assignment says that it never existed,
/// and this class never deletes one. A scratch folder is created and deleted with its instance.
/// </summary>
internal sealed partial class HomeFolders(AgentPaths paths, string clusterId, TimeProvider clock)
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
    private static readonly string[] Shared = ["components", "files", "homes", "scratch"];

    private const UnixFileMode Passable = OwnerOnly | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    /// <summary>The maximum that the leader accepts in a report.</summary>
    private const int MostListed = 10_000;

    private List<string>? _marked;
    private HomeList _homes = HomeList.Unread;

    /// <summary>Ensures that the instance's folder exists and belongs to the instance.</summary>
    /// <returns>A warning about data that was already there, or null.</returns>
    /// <exception cref="DataLostException">The home was created earlier, but its marker is missing.</exception>
    /// <exception cref="IOException">The folder cannot be created, or belongs to another cluster.</exception>
    public string? Make(Assignment order)
    {
        if (order.Whole is { } whole)
        {
            return MakePart(order, whole with { HomeMade = order.HomeMade });
        }

        var folder = paths.DataOf(order);
        var isNew = !Directory.Exists(folder) && CopiedHome.Of(paths, order) is null;
        var aside = order.Spec.KeepsData ? MakeHome(order, folder) : null;

        // The user is looked up after the home exists, so that an instance whose user is missing here can still be moved to a
        // node that has the user.
        var account = order.Spec is { User: { } user, Image: null } ? UserAccount.Find(user) : null;
        if (account is not null)
        {
            OpenWays(paths.Data, $"{paths.Homes}/{order.Instance.Component}", $"{paths.Scratches}/{order.Instance.Component}");
        }

        Directory.CreateDirectory(folder, OwnerOnly);
        if (order.Spec.Image is not null)
        {
            Close(folder);
        }
        else if (isNew)
        {
            new FormerOwners(folder).Forget();
            account?.Own(folder, withContents: false);
        }
        else
        {
            OwnedHome.Settle(folder, account, order.Spec.KeepsData ? HomeMarker.Read(folder) : null);
        }

        return aside;
    }

    /// <summary>
    /// The home itself is owned by root, and each part has folders inside it. A container's folders are created at its start;
    /// those of other parts are created here.
    /// </summary>
    private string? MakePart(Assignment order, Assignment whole)
    {
        var root = paths.RootOf(order);
        var aside = whole.Spec.KeepsData ? MakeHome(whole, root) : null;
        Directory.CreateDirectory(root, OwnerOnly);
        Close(root);
        if (whole.Spec.Parts.Any(part => part is { Image: null, User: not null }))
        {
            OpenWays(paths.Data, Path.GetDirectoryName(root)!);
            Pass(root);
        }

        if (order.Spec.Image is null)
        {
            MakeOwn(root, paths.DataOf(order), order.Spec.User is { } user ? UserAccount.Find(user) : null, isItsAlone: !order.Spec.Folders.ContainsKey(""));
        }

        return aside;
    }

    /// <param name="isItsAlone">False for a named folder, which other parts may write to as different users. Its owner is set
    /// only at creation.</param>
    private static void MakeOwn(string root, string folder, UserAccount? account, bool isItsAlone)
    {
        var above = Path.GetDirectoryName(folder)!;
        if (above != root)
        {
            Directory.CreateDirectory(above, OwnerOnly);
            RequireOwnFolder(above);
            if (Libc.EffectiveUser() == 0)
            {
                UserAccount.Root.Own(above, withContents: false);
            }

            Pass(above);
        }

        var isNew = !Directory.Exists(folder);
        Directory.CreateDirectory(folder, OwnerOnly);
        RequireOwnFolder(folder);
        if (isNew)
        {
            account?.Own(folder, withContents: false);
        }
        else if (isItsAlone)
        {
            OwnedHome.Settle(folder, account, marker: null);
        }
    }

    /// <summary>
    /// Before the component had parts, its program could have placed links here. Root follows only links that root owns.
    /// </summary>
    /// <exception cref="IOException">The path is a link owned by another user.</exception>
    private static void RequireOwnFolder(string folder)
    {
        if (Libc.EffectiveUser() == 0 && FileFacts.OfPath(folder) is { IsFolder: false, Owner: not 0 })
        {
            throw new IOException($"{folder} is a link that an earlier program of the instance created, and pryvd does not follow it. Delete the link.");
        }
    }

    /// <summary>
    /// Lists the instances whose homes are on this node, according to this cluster's markers. A home with an unreadable marker is
    /// included; the error is reported when the home is used.
    /// </summary>
    public HomeList All()
    {
        try
        {
            var marked = Directory.Exists(paths.Homes)
                ? Directory.GetDirectories(paths.Homes).SelectMany(Directory.GetDirectories).Where(folder => File.Exists($"{folder}/{HomeMarker.FileName}")).Order(StringComparer.Ordinal).ToList()
                : [];
            if (_marked is null || !marked.SequenceEqual(_marked))
            {
                (_marked, _homes) = (marked, Listed([.. marked.Select(HomeAt).OfType<InstanceId>().Take(MostListed)]));
            }
        }
        catch (Exception unread) when (unread is IOException or UnauthorizedAccessException)
        {
            // Folders are being moved, or the disk is failing. The previous list is kept until the next scan, so that no data is
            // reported as missing.
        }

        return _homes;
    }

    private static HomeList Listed(IReadOnlyList<InstanceId> homes) => homes.Count == 0
        ? HomeList.Empty
        : new HomeList(BinaryPrimitives.ReadInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', homes)))), homes);

    private InstanceId? HomeAt(string folder)
    {
        if (!InstanceId.TryParse(Path.GetRelativePath(paths.Homes, folder), out var instance))
        {
            return null;
        }

        try
        {
            return HomeMarker.Read(folder) is { } marker && marker.ClusterId == clusterId && marker.Instance == instance.ToString() ? instance : null;
        }
        catch (Exception unread) when (unread is IOException or UnauthorizedAccessException)
        {
            return instance;
        }
    }

    /// <summary>
    /// Returns why a home lacks its instance's data and how to recover it, or null if the data is complete. Must be called before
    /// starting on a home, copying it or backing it up.
    /// </summary>
    /// <exception cref="IOException">The marker cannot be read.</exception>
    public static string? Problem(Assignment order, string folder) => Problem(order, folder, HomeMarker.Read(folder));

    private static string? Problem(Assignment order, string folder, HomeMarker? marker)
    {
        if (marker is { FilledBy: { } filling })
        {
            return $"{folder} does not have all its data yet: {filling}.";
        }

        if (marker is not null && marker.IsHomeOf(order))
        {
            return null;
        }

        return marker?.Job >= order.HomeJob
            ? $"{folder} is from an old disk that this node restarted with, and newer data may exist. Continue {order.Instance} {(order.Standby is null ? "" : $"from its standby with 'pryvd component failover {order.Instance}', ")}"
                + $"from its last backup with 'pryvd backup restore {order.Instance}', or from this data with 'pryvd component adopt {order.Instance} --from {folder}'."
            : $"{folder} {(marker is null ? $"does not exist or lacks its marker {HomeMarker.FileName}" : $"is an older copy, from before job {order.HomeJob} moved the data here")}. Bring the folder or its disk back and {order.Instance} continues; or give it another folder of this node with "
                + $"'pryvd component adopt {order.Instance} --from FOLDER', restore a backup with 'pryvd backup restore {order.Instance}', or start it empty with 'pryvd component forget-data {order.Instance}'.";
    }

    /// <summary>Deletes the scratch folder of an instance that is no longer assigned to this node.</summary>
    /// <returns>The path of the remaining home, or null if there is none.</returns>
    public string? CleanUp(InstanceId instance)
    {
        if (Directory.Exists(paths.Scratch(instance)))
        {
            CopyStore.Delete(paths.Scratch(instance));
            new FormerOwners(paths.Scratch(instance)).Forget();
        }

        return Directory.Exists(paths.Home(instance)) ? paths.Home(instance) : null;
    }

    /// <summary>
    /// Lets other users traverse the data folder to reach their own folders, without being able to list or read anything else.
    /// </summary>
    public static void OpenWays(string data, params ReadOnlySpan<string> below)
    {
        foreach (var file in new DirectoryInfo(data).GetFiles())
        {
            file.UnixFileMode &= UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        foreach (var folder in new DirectoryInfo(data).GetDirectories().Where(d => !Shared.Contains(d.Name)))
        {
            folder.UnixFileMode &= OwnerOnly;
        }

        Pass(data);
        foreach (var folder in below)
        {
            Directory.CreateDirectory(folder);
            Pass(Path.GetDirectoryName(folder)!);
            Pass(folder);
        }
    }

    /// <summary>
    /// Root creates a container's folders inside the home, so no other user may enter it. The home may previously have belonged
    /// to a program's user.
    /// </summary>
    private static void Close(string folder)
    {
        if (Libc.EffectiveUser() == 0)
        {
            UserAccount.Root.Own(folder, withContents: false);
            File.SetUnixFileMode(folder, OwnerOnly);
        }
    }

    private static void Pass(string folder) => File.SetUnixFileMode(folder, Passable);

    private string? MakeHome(Assignment order, string folder)
    {
        var former = Arrive(order);
        var marker = HomeMarker.Read(folder);
        if (marker is not null && (marker.ClusterId != clusterId || marker.Instance != order.Instance.ToString()))
        {
            throw new IOException(
                $"{folder} contains the data of {marker.Instance} of cluster {marker.ClusterId}. It was not changed; move it away if {order.Instance} should run here.");
        }

        if (marker?.FilledBy is not null)
        {
            throw new IOException(Problem(order, folder, marker));
        }

        if (marker is { Generation: HomeMarker.NoOrderYet })
        {
            marker = marker with { Generation = order.Generation, Job = order.HomeJob };
            marker.Write(folder);
        }

        if ((order.HomeMade || marker is not null) && Problem(order, folder, marker) is { } lost)
        {
            // A separately mounted disk may be newer than the node's disk, so this is not reported as data loss, which would let
            // the standby take over automatically.
            if (marker?.Generation < order.HomeFrom && FileFacts.OfPath(folder) is { IsMountPoint: true })
            {
                throw new IOException(lost);
            }

            throw new DataLostException(lost);
        }

        if (order.HomeMade)
        {
            return former;
        }

        if (marker is not null)
        {
            return marker.Generation == order.Generation ? null : $"{order.Instance} continues with the data that an earlier {order.Instance} left in {folder}.";
        }

        var aside = CopyStore.PutAside(folder);
        DurableFile.CreateFolder(paths.Homes);
        DurableFile.CreateFolder(Path.GetDirectoryName(folder)!);
        DurableFile.CreateFolder(folder);
        HomeMarker.Write(folder, clusterId, order, clock.GetUtcNow());
        return aside is null ? null : $"{order.Instance}: files without a marker were in its way and are in {aside} now; 'pryvd data list' shows when they expire.";
    }

    /// <summary>
    /// Moves a copy that a job delivered into place, once the job has assigned the home to this node. Only then is the copy
    /// marked as a home.
    /// </summary>
    /// <returns>A warning about data that was moved aside, or null.</returns>
    private string? Arrive(Assignment order)
    {
        var folder = paths.Home(order.Instance);
        if (CopiedHome.Of(paths, order) is not { } copied)
        {
            return null;
        }

        // An older disk can still contain the copy after an operator has made a decision about the home.
        if (HomeMarker.TryRead(folder) is { } present && present.ClusterId == clusterId && present.Job >= order.HomeJob)
        {
            return null;
        }

        // The copy may have been made between the hooks freeze and thaw.
        new HeldNotes(paths).Write(order.Instance);
        var marker = HomeMarker.Read(copied);
        var isOld = marker is { IsReturned: true } || copied == new StandbyFolder(paths.Standby(order.Instance)).TakenBy(order.HomeJob);
        (HomeMarker.OfReturned(clusterId, order, clock.GetUtcNow(), marker) with { Before = marker?.Before, IsReturned = isOld, ReplacedAt = marker?.ReplacedAt }).Write(copied);
        var aside = CopyStore.PutAside(folder);
        if (Directory.Exists(folder))
        {
            Directory.Delete(folder);
        }

        CopyStore.Rename(copied, folder);
        new FormerOwners(folder).Forget();
        CopiedHome.Delete(paths, order.Instance, order.HomeJob);
        DurableFile.Flush(Path.GetDirectoryName(folder)!);
        return aside is null ? null : $"{order.Instance}: an older copy of its data was in the way and is in {aside} now; 'pryvd data list' shows when it expires.";
    }
}

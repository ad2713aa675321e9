using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Data;

/// <summary>A home that was made once does not have its marker any more.</summary>
internal sealed class DataLostException(string message) : Exception(message);

/// <summary>
/// The folders that instances keep their data in. A home is made once, when the order says that it never was, and is never deleted here;
/// a scratch folder comes and goes with its instance.
/// </summary>
internal sealed partial class HomeFolders(AgentPaths paths, string clusterId, TimeProvider clock)
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
    private static readonly string[] Shared = ["components", "files", "homes", "scratch"];

    private const UnixFileMode Passable = OwnerOnly | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    /// <summary>As many as a leader takes.</summary>
    private const int MostListed = 10_000;

    private List<string>? _marked;
    private HomeList _homes = HomeList.Unread;

    /// <summary>Sees to it that the instance's folder is there and its own.</summary>
    /// <returns>What people should know of data that was there before; else null.</returns>
    /// <exception cref="DataLostException">The home was made once, and its marker is missing.</exception>
    /// <exception cref="IOException">The folder cannot be made, or is another cluster's.</exception>
    public string? Make(Assignment order)
    {
        if (order.Whole is { } whole)
        {
            return MakePart(order, whole with { HomeMade = order.HomeMade });
        }

        var folder = paths.DataOf(order);
        var isNew = !Directory.Exists(folder) && CopiedHome.Of(paths, order) is null;
        var aside = order.Spec.KeepsData ? MakeHome(order, folder) : null;

        // After the home: an instance whose user is missing here can still be moved to where it is.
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

    /// <summary>The home itself is root's. Each part gets folders in it: a container with its start, and a program here.</summary>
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

    /// <param name="isItsAlone">Other parts may write to a folder that has a name, as users of their own. It is given away once.</param>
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

    /// <summary>Before the component had parts, its program could put links there. Root follows only its own.</summary>
    /// <exception cref="IOException">It is a link of somebody else.</exception>
    private static void RequireOwnFolder(string folder)
    {
        if (Libc.EffectiveUser() == 0 && FileFacts.OfPath(folder) is { IsFolder: false, Owner: not 0 })
        {
            throw new IOException($"{folder} is a link that an earlier program of the instance has made, and is not followed. Delete it.");
        }
    }

    /// <summary>Instances whose data is here, by the markers of this cluster. What cannot be read is there, too, and says so when it is needed.</summary>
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
            // Somebody moves folders just now, or the disk fails. What was seen last counts until the next look, so that no data is taken for gone.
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

    /// <summary>Why a home lacks the data of its instance, and what brings that back; null where all is there. Whoever starts on a home, copies or saves it has to ask.</summary>
    /// <exception cref="IOException">The marker cannot be read.</exception>
    public static string? Problem(Assignment order, string folder) => Problem(order, folder, HomeMarker.Read(folder));

    private static string? Problem(Assignment order, string folder, HomeMarker? marker)
    {
        if (marker is { FilledBy: { } filling })
        {
            return $"{folder} has not all its data yet: {filling}.";
        }

        if (marker is not null && marker.IsHomeOf(order))
        {
            return null;
        }

        return marker?.Job >= order.HomeJob
            ? $"{folder} is as old as the disk with which this node came back, and there may be newer data. {order.Instance} goes on {(order.Standby is null ? "" : $"with its standby by 'pryvd component failover {order.Instance}', ")}"
                + $"with its last backup by 'pryvd backup restore {order.Instance}', or with what is here by 'pryvd component adopt {order.Instance} --from {folder}'."
            : $"{folder} {(marker is null ? $"is not there or lacks its marker {HomeMarker.FileName}" : $"is an older copy, from before job {order.HomeJob} moved the data here")}. Bring the folder or its disk back and {order.Instance} goes on; or give it another folder of this node with "
                + $"'pryvd component adopt {order.Instance} --from FOLDER', bring a backup back with 'pryvd backup restore {order.Instance}', or let it begin empty with 'pryvd component forget-data {order.Instance}'.";
    }

    /// <summary>Deletes the scratch folder of an instance that is not this node's any more.</summary>
    /// <returns>The home that stays, or null when there is none.</returns>
    public string? CleanUp(InstanceId instance)
    {
        if (Directory.Exists(paths.Scratch(instance)))
        {
            CopyStore.Delete(paths.Scratch(instance));
            new FormerOwners(paths.Scratch(instance)).Forget();
        }

        return Directory.Exists(paths.Home(instance)) ? paths.Home(instance) : null;
    }

    /// <summary>Lets other users through to what is theirs, without letting them look around.</summary>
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

    /// <summary>Root makes the folders of a container in its home, so nobody else may enter that. It may have been the home of a program with a user.</summary>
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
                $"{folder} holds the data of {marker.Instance} of cluster {marker.ClusterId}. It is left alone; move it away if {order.Instance} is to be here.");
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
            // A disk of its own may be newer than that of the node: its standby must not take over by itself.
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
            return marker.Generation == order.Generation ? null : $"{order.Instance} goes on with the data that an earlier {order.Instance} left in {folder}.";
        }

        var aside = CopyStore.PutAside(folder);
        DurableFile.CreateFolder(paths.Homes);
        DurableFile.CreateFolder(Path.GetDirectoryName(folder)!);
        DurableFile.CreateFolder(folder);
        HomeMarker.Write(folder, clusterId, order, clock.GetUtcNow());
        return aside is null ? null : $"{order.Instance}: files without a marker were in its way and are in {aside} now; 'pryvd data list' shows when they expire.";
    }

    /// <summary>A home that a job copied here takes its place, when the job has given it to this node. Only then is it marked as a home.</summary>
    /// <returns>What people should know of what was in its way.</returns>
    private string? Arrive(Assignment order)
    {
        var folder = paths.Home(order.Instance);
        if (CopiedHome.Of(paths, order) is not { } copied)
        {
            return null;
        }

        // An older disk can have the copy still, or again, after somebody has decided on the home.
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

using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Sessions;

namespace Pryvd.Agent.Data;

/// <content>What somebody decides on a home without its data (invariant 11). Nothing starts there before its marker is written, which comes last.</content>
internal sealed partial class HomeFolders
{
    /// <summary>errno of a rename to another disk, or to another mount of the same. systemd mounts the data folder on its own for the daemon.</summary>
    private const int OtherDisk = 18;

    /// <summary>Lets the instance begin with an empty home.</summary>
    /// <returns>Where files went that lay in the home without a marker; null when there were none.</returns>
    /// <exception cref="IOException">The home has its data, or cannot be made.</exception>
    public string? Forget(Assignment order)
    {
        RequireLost(order);
        var aside = CopyStore.PutAside(paths.Home(order.Instance));
        Make(order with { HomeMade = false });
        return aside;
    }

    /// <summary>Moves a folder of this node to where the home of the instance is, with all that is in it.</summary>
    /// <param name="order">Whose home it is.</param>
    /// <param name="from">Absolute path. The home itself where its files are there and only the marker is missing.</param>
    /// <param name="isHome">Whether the home of an instance is on this node.</param>
    /// <param name="marker">Says how old the data is, as of <see cref="MarkerOf"/>.</param>
    /// <exception cref="IOException">There is data already, the folder is none that can be given, or the disk refused.</exception>
    public void Adopt(Assignment order, string from, Func<InstanceId, bool> isHome, HomeMarker? marker)
    {
        var (source, home) = (RequireAdoptable(order, from, isHome), paths.Home(order.Instance));
        if (source != home)
        {
            if (HomeMarker.Read(home) is not null)
            {
                // An older copy of the instance's data.
                CopyStore.PutAside(home);
            }

            CopyStore.Adopt(() => Move(source, home), home);
        }

        // It may be of another machine.
        ArrivedOwners.Settle(home, order);

        // It may come from a backup, which was saved while writes were held.
        new HeldNotes(paths).Write(order.Instance);
        HomeMarker.OfReturned(clusterId, order, clock.GetUtcNow(), marker).Write(home);
        Make(order with { HomeMade = true });
    }

    /// <summary>Checks that <see cref="Adopt"/> would accept the folder, without changing anything.</summary>
    /// <returns>The folder's normalized path.</returns>
    /// <exception cref="IOException">The instance has its data, or the folder cannot be adopted.</exception>
    public string RequireAdoptable(Assignment order, string from, Func<InstanceId, bool> isHome)
    {
        RequireLost(order);
        ArrivedOwners.Require(order);
        var (source, home) = (Path.TrimEndingDirectorySeparator(Path.GetFullPath(from)), paths.Home(order.Instance));
        if (!Directory.Exists(source) || new DirectoryInfo(source).LinkTarget is not null)
        {
            throw new IOException($"{source} is no folder on this node{(Path.Exists(source) ? "; name the folder itself, not a file or a link" : "")}.");
        }

        if (source != home)
        {
            RequireFree(source, isHome);
            RequireNoOtherNodes(order, source);
        }

        return source;
    }

    /// <summary>The marker that a folder has from the instance; null for none. That of another instance or cluster says nothing of who has left this one.</summary>
    public HomeMarker? MarkerOf(Assignment order, string folder) =>
        HomeMarker.TryRead(folder) is { } marker && marker.ClusterId == clusterId && InstanceId.TryParse(marker.Instance, out var owner) && owner.First == order.Instance.First ? marker : null;

    /// <exception cref="IOException">The instance has its data, or keeps none: there is nothing to decide.</exception>
    public void RequireLost(Assignment order)
    {
        if (!order.Spec.KeepsData)
        {
            throw new IOException($"{order.Instance} keeps no data: its component has 'home: anywhere', and each start elsewhere begins with an empty folder.");
        }

        if (HomeMarker.Read(paths.Home(order.Instance)) is { } marker && marker.IsHomeOf(order))
        {
            throw new IOException($"{order.Instance} has its data, in {paths.Home(order.Instance)}; it is left alone. If other data is to take its place, stop the component and move that folder away first.");
        }
    }

    /// <summary>Not what the machine, this node or another instance works with. Of the node's own folders only homes can be given that are nobody's now.</summary>
    private void RequireFree(string source, Func<InstanceId, bool> isHome)
    {
        var isOfMachine = Path.GetDirectoryName(source) is null or "/" || paths.Data.StartsWith($"{source}/", StringComparison.Ordinal);
        var isOfNode = $"{source}/".StartsWith($"{paths.Data}/", StringComparison.Ordinal);
        var isLeftHome = Path.GetDirectoryName(Path.GetDirectoryName(source)) == paths.Homes
            && !(InstanceId.TryParse(Path.GetRelativePath(paths.Homes, source), out var instance) && isHome(instance));
        if (isOfMachine || (isOfNode && !isLeftHome))
        {
            throw new IOException($"{source} is in use by the machine, pryvd or another instance; it is left alone.");
        }
    }

    /// <summary>
    /// Several daemons can share a machine, and the instances of another one may run in its folders. Of those only the instance's own home can be
    /// given, which is how data comes back from a former data folder of this node.
    /// </summary>
    private void RequireNoOtherNodes(Assignment order, string source)
    {
        for (var above = source; above is not null; above = Path.GetDirectoryName(above))
        {
            if (above != paths.Data && File.Exists(DataFolder.Of(above, null).LocalPath) && source != new AgentPaths(above).Home(order.Instance))
            {
                var copy = $"{paths.Home(order.Instance)}.copy";
                throw new IOException($"{source} belongs to another node, whose data folder is {above}; it is left alone. To go on with a copy of it, run 'cp -aT {source} {copy}' and give {copy} with --from.");
            }
        }
    }

    private void Move(string source, string home)
    {
        if (Path.Exists(home) && (!Directory.Exists(home) || Directory.EnumerateFileSystemEntries(home).Any()))
        {
            throw new IOException($"{home} holds files without a marker, and nothing is merged into them. If they are the data, give that folder itself with --from; else move it away first.");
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
        catch (IOException failure) when ((failure.HResult & 0xffff) == OtherDisk)
        {
            throw new IOException(FileFacts.OfPath(source)?.Device == FileFacts.OfPath(Path.GetDirectoryName(home)!)?.Device
                ? $"The daemon can only move what is in {paths.Data} already. Move it there with 'mv -T {source} {home}.copy', which takes no time, and then give {home}.copy with --from."
                : $"{source} is on another disk than {home}. Copy it beside that with 'cp -aT {source} {home}.copy', and then give {home}.copy with --from.");
        }

        DurableFile.Flush(Path.GetDirectoryName(home)!);
        DurableFile.Flush(Path.GetDirectoryName(source)!);
    }
}

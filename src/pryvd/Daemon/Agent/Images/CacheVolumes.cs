using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Agent.Images;

/// <summary>Creates and deletes the folders of <see cref="CacheMount"/>s. They end when their instance leaves the node.</summary>
internal static class CacheVolumes
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    /// <summary>
    /// Returns the mounts of a container's caches. A volume that has become a cache, or is none any more, takes its files along.
    /// This must precede the creation of the container's data folders.
    /// </summary>
    /// <exception cref="IOException">A folder cannot be created or moved.</exception>
    public static List<ContainerMount> Prepare(ContainerRequest container, ImageInfo image)
    {
        var parts = container.Part?.Parent?.Spec.Parts ?? [];
        var cached = parts.SelectMany(part => CacheMount.AllIn(part.Container)).Select(cache => cache.Name);
        foreach (
            var name in container
                .Folders.Values.Where(name => Directory.Exists(container.Caches) && !name.Contains('/'))
                .Except(cached)
        )
        {
            Move($"{container.Caches}/{name}", $"{container.Home}/{name}");
        }

        var mounts = new List<ContainerMount>();
        foreach (var cache in CacheMount.AllIn(container.Settings))
        {
            CreateRoot(container.Caches);
            if (parts.Count > 0 && !parts.Any(part => HomePath.IsUsedBy(part, cache.Name)))
            {
                Move($"{container.Home}/{cache.Name}", $"{container.Caches}/{cache.Name}");
            }

            var asData = container with
            {
                Home = container.Caches,
                Folders = new Dictionary<string, string> { [cache.Target] = cache.Name },
                WritableFiles = [],
            };
            var isFilled = !container.Settings.GetValueOrDefault(ContainerSettings.NoCopy, []).Contains(cache.Target);
            mounts.Add(
                new ContainerMount(NodeImages.FolderOf(asData, cache.Target, image, isFilled), cache.Target, cache.IsReadOnly)
            );
        }

        return mounts;
    }

    /// <summary>Deletes the caches of instances that have left while the node was off, and those that no service has any more.</summary>
    /// <param name="readState">Called after a folder was found, so that the state is at least as new as the folder.</param>
    public static void DeleteUnused(AgentPaths paths, NodeId node, Func<ClusterState> readState)
    {
        foreach (var scratch in Subfolders(paths.Scratches).SelectMany(Subfolders))
        {
            if (!InstanceId.TryParse(Path.GetRelativePath(paths.Scratches, scratch), out var instance))
            {
                continue;
            }

            var volumes = Subfolders(paths.AllCaches(instance)).SelectMany(Subfolders).ToList();
            var running = readState().Running;
            var assignment = running.Assignments.Find(instance);
            foreach (
                var volume in volumes.Where(volume =>
                    assignment?.Node != node || !IsUsed(running, assignment, Path.GetFileName(volume))
                )
            )
            {
                try
                {
                    CopyStore.Delete(volume);
                }
                catch (IOException)
                {
                    // A container that is stopping still writes there, or the agent is deleting the folder too. The next call retries.
                }
            }
        }
    }

    /// <summary>During an update, the previous version may still run, or return.</summary>
    private static bool IsUsed(ComponentTables running, Assignment assignment, string name) =>
        !running.IsHealthyAndCurrent(assignment)
        || running.Components.GetValueOrDefault(assignment.Instance.Component) is not { Update.Stage: UpdateStage.None }
        || name.StartsWith('.')
        || assignment.Spec.ProcessSpecs.Any(process =>
            process.Folders.Values.Contains(name) || CacheMount.AllIn(process.Container).Any(cache => cache.Name == name)
        );

    private static void CreateRoot(string root)
    {
        if (Directory.Exists(root))
        {
            return;
        }

        var all = Directory.CreateDirectory(Path.GetDirectoryName(root)!, OwnerOnly).FullName;
        Array.ForEach(Directory.GetDirectories(all), CopyStore.Delete);
        Directory.CreateDirectory(root, OwnerOnly);
    }

    /// <summary>A mirror is another file system, so the files may be copied. The original stays complete until the copy is.</summary>
    private static void Move(string from, string to)
    {
        var staging = $"{Path.GetDirectoryName(to)}/.moving-{Path.GetFileName(to)}";
        if (FileStat.FromPath(from) is not { IsFolder: true } || FileStat.FromPath(to) is not null)
        {
            return;
        }

        CopyStore.Delete(staging);
        var moved = new ChildProcess("mv", "--no-target-directory", "--", from, staging).Run();
        if (moved.ExitCode != 0)
        {
            throw new IOException($"{from} could not be moved to {to}: {Sentence.WithPeriod(moved.Errors.Split('\n')[0])}");
        }

        ContainerFolders.Rename(staging, to);
    }

    private static string[] Subfolders(string folder) => Directory.Exists(folder) ? Directory.GetDirectories(folder) : [];
}

using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Model.Postgres;

namespace Pryvd.Agent.Conversion;

/// <summary>Finds a service's data directory in its home. An image may keep it at another path than its predecessor did.</summary>
internal static class DatabaseLocation
{
    /// <summary>Returns the paths in the home at which a version of the service may have left its data.</summary>
    public static IEnumerable<string> CandidatesOf(ProcessSpec version, Assignment service)
    {
        var data = PostgresImage.DataDirectoryOf(version);
        foreach (var (mount, folder) in PostgresImage.DataMountsOf(version).OrderByDescending(mount => mount.Key.Length))
        {
            yield return $"/{folder}{(data.StartsWith(mount, StringComparison.Ordinal) ? data[mount.Length..] : "")}";
        }

        // The folder of a volume that only the image declares.
        yield return service.Parent is null ? data : $"/{SpecRules.PrivateFolders}/{service.Owner.Part}{data}";
    }

    /// <summary>Returns the mount of the home that contains a path of the container, or null.</summary>
    public static ContainerMount? FindVolume(ContainerRequest container, string path) =>
        container
            .Mounts.Where(mount => $"{path}/".StartsWith($"{mount.Target}/", StringComparison.Ordinal))
            .MaxBy(mount => mount.Target.Length)
            is { IsReadOnly: false } volume
        && volume.Source.StartsWith($"{container.Home}/", StringComparison.Ordinal)
            ? volume
            : null;

    /// <summary>Returns the size of the tables and indexes of the version that a service's assignment names, or null.</summary>
    public static long? Measure(AgentPaths paths, Assignment service, ProcessSpec version)
    {
        var home = paths.RootOf(service);
        var folders = new DatabaseFolders(home, service.Service);
        return
            CandidatesOf(version, service).FirstOrDefault(path => folders.MajorOf(path) == PostgresImage.MajorOf(version))
                is { } data
            ? DirectoryTree.Size($"{home}{data}/base")
            : null;
    }
}

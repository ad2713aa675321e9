using Pryvd.Model.Components;

namespace Pryvd.Agent.Drivers;

/// <summary>Adapts the paths of the node that a container mounts to this node. podman would create a folder for a missing one.</summary>
internal static class NodeMounts
{
    private static readonly string[] EngineSockets =
    [
        "/run/docker.sock",
        "/var/run/docker.sock",
        "/run/podman/podman.sock",
        "/var/run/podman/podman.sock",
    ];

    /// <summary>The daemon's sandbox hides what these folders contain.</summary>
    private static readonly string[] HiddenFolders = ["/dev/", "/proc/", "/sys/", "/lib/modules/", "/usr/lib/modules/"];

    /// <param name="engine">The socket of the node's container engine.</param>
    /// <exception cref="IOException">A path is missing, and an empty folder cannot stand for it.</exception>
    public static IReadOnlyDictionary<string, IReadOnlyList<string>> Resolve(
        IReadOnlyDictionary<string, IReadOnlyList<string>> settings,
        string engine
    )
    {
        if (!settings.TryGetValue(ContainerSettings.Machine, out var mounts))
        {
            return settings;
        }

        return new SortedDictionary<string, IReadOnlyList<string>>(settings.ToDictionary(), StringComparer.Ordinal)
        {
            [ContainerSettings.Machine] = [.. mounts.Select(mount => Resolve(HostMount.Parse(mount), engine).ToString())],
        };
    }

    private static HostMount Resolve(HostMount mount, string engine)
    {
        var source = mount.Source;
        if (EngineSockets.Contains(source))
        {
            // Another spelling of the same socket would make the engine replace a kept container.
            var isEngine = File.Exists(source) && source == $"/var{engine}";
            return isEngine ? mount : mount with { Source = engine };
        }

        var isForData = !mount.IsReadOnly && !source.EndsWith(".sock", StringComparison.Ordinal);
        var isHidden = HiddenFolders.Any(folder => $"{source}/".StartsWith(folder, StringComparison.Ordinal));
        if (!isForData && !isHidden && !MachineNeeds.IsTimeZoneFile(source) && !Path.Exists(source))
        {
            throw new IOException(
                $"{source} does not exist on this node, so it cannot be mounted. Create it, or remove the mount."
            );
        }

        return mount;
    }
}

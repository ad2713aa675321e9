using System.Text.Json;

namespace Pryvd.Operations.Work;

/// <summary>A volume or bind mount of a container in a compose project.</summary>
/// <param name="Service">The compose service that the container belongs to.</param>
/// <param name="Volume">The volume's name in the engine, or empty for a bind mount.</param>
/// <param name="Source">The path on the host.</param>
/// <param name="Target">The path in the container.</param>
internal sealed record ProjectMount(string Service, string Volume, string Source, string Target, bool IsWritable)
{
    /// <summary>The reason why the mount cannot be copied, or empty if it can.</summary>
    public string Error { get; init; } = "";

    /// <summary>The name used in messages.</summary>
    public string Name => Volume.Length > 0 ? Volume : Source;

    /// <param name="container">The engine's inspect result.</param>
    public static IEnumerable<ProjectMount> FromContainer(JsonElement container) =>
        container
            .GetProperty("Mounts")
            .EnumerateArray()
            .Where(mount => mount.GetProperty("Type").GetString() is "volume" or "bind")
            .Select(mount => new ProjectMount(
                ProjectContainer.ServiceOf(container),
                mount.GetProperty("Type").GetString() == "volume" ? mount.GetProperty("Name").GetString()! : "",
                mount.GetProperty("Source").GetString()!,
                mount.GetProperty("Destination").GetString()!,
                mount.GetProperty("RW").GetBoolean()
            ));
}

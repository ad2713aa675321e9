using System.Globalization;

namespace Pryvd.Model.Components;

/// <summary>
/// The address to which an instance sends StatsD metrics. UDP does not identify the sender, so each instance gets its own
/// loopback address, derived from the instance id. There are 16 million addresses. If two instances on a node get the same
/// address, their metrics are attributed to the first instance.
/// </summary>
public static class StatsdAddress
{
    /// <summary>
    /// The port inside a container with a network of its own, from which the guard relays to the node. It is above the ephemeral
    /// ports, and leaves the usual one to a container that is a StatsD server.
    /// </summary>
    internal const int ContainerPort = 61_125;

    public static string For(InstanceId instance)
    {
        // Computes the FNV-1a hash of the instance id.
        var hash = instance
            .Parent.ToString()
            .Aggregate(2_166_136_261u, (hash, character) => unchecked((hash ^ character) * 16_777_619u));

        // Avoids 127.0.x.y, which other programs use.
        return string.Create(CultureInfo.InvariantCulture, $"127.{1 + ((hash >> 16) % 254)}.{(hash >> 8) & 255}.{hash & 255}");
    }
}

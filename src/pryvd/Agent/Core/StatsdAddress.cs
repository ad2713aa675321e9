using System.Globalization;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// The address to which an instance sends StatsD. UDP does not identify the sender, so each instance gets its own loopback
/// address. The address is derived from the instance id and survives daemon restarts. There are 16 million addresses; if two
/// instances on a node collide, their metrics are attributed to the first.
/// </summary>
public static class StatsdAddress
{
    public static string For(InstanceId instance)
    {
        // FNV-1a.
        var hash = instance
            .ToString()
            .Aggregate(2_166_136_261u, (hash, character) => unchecked((hash ^ character) * 16_777_619u));

        // Avoids 127.0.x.y, which other programs use.
        return string.Create(CultureInfo.InvariantCulture, $"127.{1 + ((hash >> 16) % 254)}.{(hash >> 8) & 255}.{hash & 255}");
    }
}

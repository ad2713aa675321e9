using System.Globalization;
using Pryvd.Model.Networking;

namespace Pryvd.Network;

/// <summary>
/// Writes the rules between the containers of one instance. Their packets cross only their bridge, which the table of
/// <see cref="Ruleset"/> does not see. Sharing a network is mutual, so the rules need no connection tracking.
/// </summary>
internal static class BridgeRules
{
    public const string Removal = $"table {Table}\ndelete table {Table}\n";

    private const string Table = "bridge pryvd";

    /// <summary>Returns a script that replaces the table, or an empty string if no instance needs it.</summary>
    public static string For(IEnumerable<LocalInstance> instances)
    {
        var rules = instances.Where(instance => instance.Containers.Count > 0 && instance.IsSplit).SelectMany(RulesOf).ToList();
        if (rules.Count == 0)
        {
            return "";
        }

        return $$"""
            {{Removal}}
            table {{Table}} {
              chain received {
                type filter hook prerouting priority -200;
                {{string.Join('\n', rules)}}
              }
            }

            """;
    }

    private static IEnumerable<string> RulesOf(LocalInstance instance)
    {
        foreach (var service in instance.Addresses)
        {
            var peers = instance.Addresses.Where(other => service.Key.SharesNetworkWith(other.Key)).SelectMany(other => other);
            yield return $"ip saddr {SetOf(service)} ip daddr {SetOf(peers)} accept";
        }

        var endpoint = instance.Containers[0].Endpoint;
        var hostMask = uint.MaxValue >> endpoint.PrefixBits;
        var subnet = string.Create(
            CultureInfo.InvariantCulture,
            $"{new Ipv4(endpoint.Address.Value & ~hostMask)}/{endpoint.PrefixBits}"
        );
        var broadcast = new Ipv4(endpoint.Address.Value | hostMask);
        yield return $"ip saddr {subnet} ip daddr {subnet} ip daddr != {SetOf([endpoint.Gateway ?? broadcast, broadcast])} drop";

        // The network has no IPv6 subnet, but link-local addresses would work.
        foreach (var mac in instance.Containers.Select(container => container.Endpoint.Mac).Where(mac => mac.Length > 0))
        {
            yield return $"ether saddr {mac} ether type ip6 drop";
        }
    }

    private static string SetOf(IEnumerable<Ipv4> addresses) => $"{{ {string.Join(", ", addresses.Distinct())} }}";
}

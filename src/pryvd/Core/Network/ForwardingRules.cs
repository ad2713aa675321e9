using System.Globalization;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;

namespace Pryvd.Network;

/// <summary>Converts an <see cref="InstanceForwarding"/> to nft scripts. The rules affect only new connections.</summary>
internal static class ForwardingRules
{
    public const string ClientTable = "ip pryvd_parts";

    private const string Loopback = "127.0.0.0/8";

    /// <summary>
    /// Returns the script for a container's own network namespace. The chain is never deleted and always has a rule that needs
    /// connection tracking, because the kernel would otherwise stop translating the open connections.
    /// </summary>
    public static string ForClient(IEnumerable<Redirect> redirects) =>
        $$"""
            add table {{ClientTable}}
            flush table {{ClientTable}}
            table {{ClientTable}} {
                chain sent {
                    type nat hook output priority -105;
                    ct state new tcp flags & syn == 0 accept
                    {{string.Join('\n', redirects.Select(RuleOf))}}
                }
            }

            """;

    /// <summary>Returns the script that forwards the regular ports on the node to containers in the alternate slot.</summary>
    /// <param name="table">Differs for each data folder, because several nodes can share a machine.</param>
    /// <param name="routesLoopback">Whether the container's bridge accepts packets from a loopback address.</param>
    public static string ForNode(
        string table,
        IReadOnlyList<ServiceContainer> targets,
        Func<ServiceContainer, bool> routesLoopback
    )
    {
        var removal = $"add table inet {table}\ndelete table inet {table}\n";
        var ports = (
            from target in targets
            from port in ForwardedPorts(target)
            from rule in RulesOf(target, port.Regular, port.Spare, routesLoopback(target))
            select rule
        ).ToList();
        if (ports.Count == 0)
        {
            return removal;
        }

        // The container would answer these clients directly, past the translation.
        var masquerades = targets.Select(target =>
            Text(
                $"ct status dnat ip daddr {target.Address} ip saddr {{ {Loopback}, {target.Address}/{target.Endpoint.PrefixBits} }} masquerade"
            )
        );
        return $$"""
            {{removal}}
            table inet {{table}} {
                chain ports {
                    {{string.Join('\n', ports)}}
                }
                chain received {
                    type nat hook prerouting priority -105;
                    ip daddr {{Loopback}} accept
                    fib daddr type local jump ports
                }
                chain sent { type nat hook output priority -105; fib daddr type local jump ports; }
                chain source {
                    type nat hook postrouting priority 95;
                    {{string.Join('\n', masquerades)}}
                }
            }

            """;
    }

    /// <summary>Pairs each spare port that a container publishes with the regular number of that port.</summary>
    public static IEnumerable<(int Regular, PortBinding Spare)> ForwardedPorts(ServiceContainer container) =>
        from port in container.Assignment.Parent!.Ports
        join binding in container.Endpoint.Ports on StandIns.SparePortOf(container.Assignment, port.Key) equals binding.Number
        select (port.Value, binding);

    private static string RuleOf(Redirect redirect)
    {
        var targets = string.Join(", ", redirect.Targets.Select((target, i) => Text($"{i} : {target}")));
        return Text($"ip daddr {redirect.Address} dnat to numgen inc mod {redirect.Targets.Length} map {{ {targets} }}");
    }

    /// <summary>
    /// Docker serves IPv6, the loopback address and its other networks through a proxy process. For these clients only the port
    /// number changes, so that they reach the proxy of the spare port.
    /// </summary>
    private static IEnumerable<string> RulesOf(ServiceContainer target, int regular, PortBinding spare, bool routesLoopback)
    {
        var isIPv6 = spare.Host.Contains(':', StringComparison.Ordinal);
        var family = isIPv6 ? "ip6" : "ip";
        var address = spare.Host is "" or "0.0.0.0" or "::" ? "" : $"{family} daddr {spare.Host} ";
        var match = Text($"{address}{spare.Protocol} dport {regular}");
        if (isIPv6 || spare.Host.Length == 0)
        {
            yield return Text($"meta nfproto ipv6 {match} dnat ip6 to ip6 daddr : {spare.Number}");
        }

        if (isIPv6)
        {
            yield break;
        }

        string[] proxied = routesLoopback
            ? []
            :
            [
                $"ip saddr {Loopback}",
                "iifname \"br-*\"",
                "iifname \"docker*\"",
                $"iifname \"{NamespaceBridge.InternalPrefix}*\"",
            ];
        foreach (var clients in proxied)
        {
            yield return Text($"meta nfproto ipv4 {clients} {match} dnat ip to ip daddr : {spare.Number}");
        }

        yield return Text($"meta nfproto ipv4 {match} dnat ip to {target.Address}:{spare.Inside}");
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}

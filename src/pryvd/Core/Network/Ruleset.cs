using System.Globalization;
using System.Text;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;

namespace Pryvd.Network;

/// <summary>
/// Converts a node's network configuration to an nft script. The rules never change. All instance-specific data is stored in sets
/// and maps, so an update only adds and deletes a few elements. DESIGN.md explains how a packet passes through the rules.
/// </summary>
public static class Ruleset
{
    public const string Table = "inet pryvd";

    /// <summary>The start of the names of all interfaces of the private network.</summary>
    public const string InterfacePrefix = "pryvd";

    /// <summary>The WireGuard interface.</summary>
    public const string Tunnel = "pryvd0";

    /// <summary>The two ends of the veth pair through which a node reaches its own instances.</summary>
    public const string MirrorA = "pryvd1";
    public const string MirrorB = "pryvd2";

    /// <summary>
    /// The discard port, used for two probes. Nodes connect to it to test the WireGuard tunnel; a refused connection counts as a
    /// response. A node also sends a datagram to its own port: if the datagram is dropped, the nftables rules are loaded.
    /// </summary>
    public const int ProbePort = 9;

    /// <summary>
    /// Number of load-balancing slots for a service with several targets. 60 divides evenly among up to six targets.
    /// </summary>
    public const int Slots = 60;

    /// <summary>The nftables chain that is inspected to verify that pryvd's table is intact.</summary>
    public const string IngressChain = "ingress_filter";

    public const string BalancedDeliveries = "deliveries_balanced";
    public const string Bridges = "bridges";
    public const string Closed = "closed";
    public const string Containers = "containers";
    public const string Deliveries = "deliveries";
    public const string Listeners = "listeners";
    public const string Published = "published";
    public const string Restricted = "restricted";

    internal const string BridgePeerPorts = "bridge_peer_ports";
    internal const string BridgePeers = "bridge_peers";
    internal const string Forbidden = "forbidden";
    internal const string ForbiddenHere = "forbidden_here";
    internal const string ForbiddenPorts = "forbidden_ports";
    internal const string Guarded = "guarded";
    internal const string GuardedHere = "guarded_here";
    internal const string GuardedPorts = "guarded_ports";
    internal const string Internal = "internal_containers";
    internal const string InternalBridges = "internal_bridges";
    internal const string IsolatedBridges = "isolated_bridges";
    internal const string NodeHosts = "node_hosts";
    internal const string OpenPorts = "open_ports";
    internal const string Outbound = "outbound";
    internal const string PeerPorts = "peer_ports";
    internal const string Peers = "peers";
    internal const string Permitted = "permitted";
    internal const string PermittedPorts = "permitted_ports";
    internal const string SameBridge = "same_bridge";

    /// <summary>Deletes the table. Declaring it first avoids an error if it does not exist.</summary>
    public const string Removal = $"table {Table}\ndelete table {Table}\n";

    /// <summary>Returns an nftables script that replaces all of pryvd's rules in one transaction.</summary>
    public static string Full(NetworkPlan plan)
    {
        var script = new StringBuilder(Removal).Append(Rules(plan));
        var elements = plan.Services.SelectMany(item => ElementsOf(plan, item.Key, item.Value));
        Append(script, "add", plan.Elements.Concat(elements));
        return script.ToString();
    }

    /// <summary>
    /// Returns an nft script that updates the table from one configuration to the other, or an empty string if they are equal.
    /// </summary>
    public static string Difference(NetworkPlan before, NetworkPlan after)
    {
        var (old, now) = (before.Elements.ToHashSet(), after.Elements.ToHashSet());
        old.UnionWith(ChangedElements(before, after));
        now.UnionWith(ChangedElements(after, before));
        var script = new StringBuilder();
        Append(script, "delete", old.Where(element => !now.Contains(element)).Select(element => element with { Value = "" }));
        Append(script, "add", now.Where(element => !old.Contains(element)));
        return script.ToString();
    }

    /// <summary>Returns the elements that lead from the routed address of a part to its containers on this node.</summary>
    internal static IEnumerable<TableElement> DeliveriesOf(Ipv4 address, Ipv4[] containers) =>
        containers is [var only]
            ? [new TableElement(Deliveries, $"{address}", $"{only}")]
            : Enumerable
                .Range(0, Slots)
                .Select(slot => new TableElement(
                    BalancedDeliveries,
                    Text($"{address} . {slot}"),
                    $"{containers[slot % containers.Length]}"
                ));

    private static IEnumerable<TableElement> ChangedElements(NetworkPlan plan, NetworkPlan other) =>
        plan
            .Services.Where(item =>
                !other.Services.TryGetValue(item.Key, out var targets)
                || !targets.Active.AsSpan().SequenceEqual(item.Value.Active)
            )
            .SelectMany(item => ElementsOf(plan, item.Key, item.Value));

    private static IEnumerable<TableElement> ElementsOf(NetworkPlan plan, Service service, Targets targets)
    {
        var (prefix, key) =
            service.Port == 0
                ? ("part", $"{service.Address}")
                : ("port", Text($"{service.Address} . {service.Protocol} . {service.Port}"));
        var active = targets.Active;

        // The load balancer has a fixed number of slots, and there may be more targets than slots. Each node starts at a
        // different target, so that all targets get traffic.
        var first = (int)(plan.Address.Value % int.MaxValue / 2);
        return active.Length switch
        {
            0 => [new TableElement($"{prefix}_waiting", key)],
            1 => [new TableElement($"{prefix}_single", key, ValueOf(active[0]))],
            _ => Enumerable
                .Range(0, Slots)
                .Select(slot => new TableElement(
                    $"{prefix}_balanced",
                    Text($"{key} . {slot}"),
                    ValueOf(active[(first + slot) % active.Length])
                )),
        };
    }

    internal static string ValueOf(Target target) =>
        target.Port == 0 ? $"{target.Address}" : Text($"{target.Address} . {target.Port}");

    internal static void Append(StringBuilder script, string verb, IEnumerable<TableElement> elements, string table = Table)
    {
        foreach (var set in elements.GroupBy(element => element.Set))
        {
            script.Append(verb).Append($" element {table} ").Append(set.Key).Append(" {\n");
            foreach (var element in set)
            {
                script.Append(element.Key).Append(element.Value.Length > 0 ? " : " : "").Append(element.Value).Append(",\n");
            }

            script.Append("}\n");
        }
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    private static string Rules(NetworkPlan plan)
    {
        var (own, range, services) = (plan.Address, plan.Network.Range, plan.Network.ServiceRange);
        const string service = "ip daddr . meta l4proto . th dport";
        const string namespaced = $"\"{NamespaceBridge.Prefix}*\"";
        return Text(
            $$"""
            table {{Table}} {
              map port_single { type ipv4_addr . inet_proto . inet_service : ipv4_addr . inet_service; }
              map port_balanced { typeof {{service}} . numgen random mod {{Slots}} : ip daddr . th dport; }
              set port_waiting { type ipv4_addr . inet_proto . inet_service; }
              map part_single { type ipv4_addr : ipv4_addr; }
              map part_balanced { typeof ip daddr . numgen random mod {{Slots}} : ip daddr; }
              set part_waiting { type ipv4_addr; }
              map {{Listeners}} { type inet_proto . inet_service : ipv4_addr; }
              map {{Deliveries}} { type ipv4_addr : ipv4_addr; }
                map {{BalancedDeliveries}} { typeof ip daddr . numgen random mod {{Slots}} : ip daddr; }
              map {{Published}} { type inet_proto . inet_service : ipv4_addr . inet_service; }
              set {{Closed}} { type inet_proto . inet_service; }
              set {{Containers}} { type ipv4_addr; }
              set {{Restricted}} { type ipv4_addr; }
              set {{Bridges}} { type ifname; }
              set {{SameBridge}} { type ifname . ifname; }
              set {{NodeHosts}} { type ipv4_addr; }
              set {{Permitted}} { type ifname . ipv4_addr; }
              set {{PermittedPorts}} { type ifname . ipv4_addr . inet_proto . inet_service; }
              set {{Forbidden}} { type ipv4_addr; }
              set {{ForbiddenPorts}} { type ipv4_addr . inet_proto . inet_service; }
              set {{ForbiddenHere}} { type inet_proto . inet_service; }
              set {{Guarded}} { type ipv4_addr; }
              set {{GuardedPorts}} { type ipv4_addr . inet_proto . inet_service; }
              set {{GuardedHere}} { type inet_proto . inet_service; }
              set {{OpenPorts}} { type ipv4_addr . inet_proto . inet_service; }
              set {{BridgePeers}} { type ifname . ipv4_addr; }
              set {{BridgePeerPorts}} { type ifname . ipv4_addr . inet_proto . inet_service; }
              set {{Peers}} { type ifname . ipv4_addr . ipv4_addr; }
              set {{PeerPorts}} { type ifname . ipv4_addr . ipv4_addr . inet_proto . inet_service; }
              set {{IsolatedBridges}} { type ifname; }
              set {{InternalBridges}} { type ifname; }
              set {{Internal}} { type ipv4_addr; }
              set {{Outbound}} { type ipv4_addr; }

              chain mirror {
                type filter hook prerouting priority -300;
                iifname != { "{{MirrorA}}", "{{MirrorB}}" } accept
                ip saddr {{plan.Network.Mirror}} drop
                ip saddr {{own}} ip saddr set {{plan.Network.Mirror}}
                ip daddr {{plan.Network.Mirror}} ip daddr set {{own}}
              }
              chain {{IngressChain}} {
                type filter hook prerouting priority -150;
                ct direction reply ct original ip daddr {{services}} jump hide_refusal
                iifname "{{Tunnel}}" goto from_tunnel
                iifname { "lo", "{{MirrorA}}", "{{MirrorB}}", "{{PortForwardingRules.Interface}}" } accept
                iifname {{namespaced}} goto from_namespace
                iifname @{{Bridges}} goto from_default
                ip daddr {{range}} drop
                ip saddr {{range}} drop
                ct direction reply accept
                meta l4proto . th dport @{{Closed}} fib daddr type { local, broadcast, multicast } drop
                ip daddr @{{Containers}} fib daddr . iif oif missing drop
              }
              chain from_container {
                ct direction reply return
                iifname . ip daddr @{{BridgePeers}} return
                iifname . {{service}} @{{BridgePeerPorts}} return
                iifname . ip saddr . ip daddr @{{Peers}} return
                iifname . ip saddr . {{service}} @{{PeerPorts}} return
                iifname @{{InternalBridges}} jump from_internal
                {{service}} @{{OpenPorts}} return
                ip daddr @{{Guarded}} drop
                {{service}} @{{GuardedPorts}} drop
                meta l4proto . th dport @{{GuardedHere}} fib daddr type local drop
              }
              chain from_internal {
                ip saddr @{{Outbound}} return
                ip daddr {{range}} drop
                ip saddr @{{Internal}} meta l4proto { tcp, udp } th dport 53 return
                fib daddr type local drop
              }
              chain between_services {
                ct direction reply return
                ct status dnat return
                ip daddr {{range}} return
                iifname . oifname @{{SameBridge}} return
                iifname . ip daddr @{{BridgePeers}} return
                iifname . ip saddr . ip daddr @{{Peers}} return
                iifname @{{Bridges}} oifname @{{IsolatedBridges}} drop
                iifname != @{{InternalBridges}} return
                ip saddr @{{Outbound}} return
                ip saddr @{{Internal}} reject
                drop
              }

              chain from_namespace {
                jump from_container
                meta nfproto ipv4 fib saddr . iif oif missing drop
                ct direction reply accept
                iifname . ip daddr @{{Permitted}} accept
                iifname . {{service}} @{{PermittedPorts}} accept
                ip daddr {{range}} drop
                meta l4proto { tcp, udp } th dport 53 accept
                ip daddr 169.254.0.0/16 drop
                ip daddr != 127.0.0.0/8 tcp dport { 80, 443 } accept
                ip daddr @{{NodeHosts}} drop
                fib daddr type local drop
              }

              chain from_default {
                jump from_container
                ct direction reply accept
                ip daddr {{plan.Network.Mirror}} drop
                ip daddr @{{Forbidden}} drop
                {{service}} @{{ForbiddenPorts}} drop
                meta l4proto . th dport @{{ForbiddenHere}} fib daddr type local drop
              }

              chain between_bridges {
                ct direction reply return
                ct status dnat return
                iifname . oifname @{{SameBridge}} return
                oifname {{namespaced}} drop
                oifname @{{Bridges}} drop
                oifname "podman*" drop
                oifname "cni-podman*" drop
              }

              chain filter_received {
                type filter hook input priority -10;
                iifname {{namespaced}} fib daddr type != local drop
                ip saddr @{{Internal}} iifname @{{InternalBridges}} meta l4proto { tcp, udp } th dport 53 reject
              }

              chain hide_refusal {
                tcp flags & rst == rst ct status & dnat == dnat ct status & assured == 0 drop
              }
              chain from_tunnel {
                ct direction reply accept
                ip daddr != {{range}} drop
                ip daddr {{services}} drop
                ip daddr {{own}} meta l4proto { tcp, udp } th dport {{ProbePort}} accept
                ip daddr {{own}} udp dport { {{PromiseGroup.Port}}, {{PortForwardingRules.Port}} } accept
                ip daddr {{own}} tcp dport {{Standbys.MirrorPort}} accept
                ip saddr @{{Restricted}} drop
              }

              chain translate {
                tcp flags & syn == 0 return
                meta l4proto { tcp, udp } dnat ip to {{service}} map @port_single
                meta l4proto { tcp, udp } dnat ip to {{service}} . numgen random mod {{Slots}} map @port_balanced
                dnat ip to ip daddr map @part_single
                dnat ip to ip daddr . numgen random mod {{Slots}} map @part_balanced
                dnat ip to ip daddr map @{{Deliveries}}
                    dnat ip to ip daddr . numgen random mod {{Slots}} map @{{BalancedDeliveries}}
                ip daddr {{own}} dnat ip to meta l4proto . th dport map @{{Listeners}}
              }
              chain translate_received { type nat hook prerouting priority -110; ip daddr {{range}} jump translate; }
              chain translate_sent { type nat hook output priority -110; ip daddr {{range}} jump translate; }
              chain publish { meta l4proto { tcp, udp } dnat ip to meta l4proto . th dport map @{{Published}}; }
              chain publish_received { type nat hook prerouting priority -90; ip daddr {{own}} jump publish; }
              chain publish_sent { type nat hook output priority -90; ip daddr {{own}} jump publish; }
              chain translate_source {
                type nat hook postrouting priority 90;
                ct original ip daddr {{services}} snat ip to {{own}}
                oifname "{{Tunnel}}" ip saddr != {{own}} snat ip to {{own}}
              }

              chain untranslated {
                tcp flags & syn == 0 reject with tcp reset
                {{service}} @port_waiting drop
                ip daddr @part_waiting drop
                meta l4proto tcp reject with tcp reset
                reject
              }
              chain filter_sent {
                type filter hook output priority -10;
                ip daddr {{services}} goto untranslated
                ip daddr {{own}} udp dport {{ProbePort}} drop
              }
              chain filter_forwarded {
                type filter hook forward priority -10;
                ip daddr {{services}} goto untranslated
                iifname @{{InternalBridges}} jump between_services
                oifname @{{IsolatedBridges}} jump between_services
                iifname {{namespaced}} jump between_bridges
                oifname {{namespaced}} jump between_bridges
                iifname "{{Tunnel}}" oifname "{{Tunnel}}" drop
                iifname "{{Tunnel}}" oifname { "{{MirrorA}}", "{{MirrorB}}" } ct state new drop
                oifname "{{Tunnel}}" tcp flags & (syn | rst) == syn tcp option maxseg size set rt mtu
              }
            }

            """
        );
    }
}

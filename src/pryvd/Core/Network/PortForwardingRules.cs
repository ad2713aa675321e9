using System.Globalization;
using System.Text;

namespace Pryvd.Network;

/// <summary>
/// Writes the rules that forward a public port to another node, and keep the client's address. WireGuard accepts only the source
/// addresses of its peers, so these packets cross it inside VXLAN. DESIGN.md follows a packet.
/// </summary>
internal static class PortForwardingRules
{
    public const string Removal = $"table {Table}\ndelete table {Table}\n";

    public const string Interface = "pryvd3";

    /// <summary>The UDP port of VXLAN, which also is its network identifier and the number of its routing table.</summary>
    public const int Port = 7415;

    /// <summary>
    /// The mark of packets that are routed into VXLAN. The mark of their connection also has the other node's offset in its lower
    /// half. The container engines and Tailscale use other bits.
    /// </summary>
    public const uint Mark = 0x7400_0000;

    /// <summary>A node lowers the TTL of each packet that it routes, so no container can make this value arrive.</summary>
    public const int Ttl = 255;

    private const string Table = "ip pryvd_forwarding";
    private const uint MarkMask = 0xFFFF_0000;

    /// <summary>Returns a script that replaces the table, or an empty string if the node does not need it.</summary>
    public static string For(NetworkPlan plan)
    {
        var forwarding = plan.Forwarding;
        if (!forwarding.IsInUse)
        {
            return "";
        }

        string MarkOf(ForwardingPeer peer) => Text($"{Mark | (peer.Address.Value - plan.Network.First.Value)}");
        IEnumerable<TableElement> elements =
        [
            .. from item in forwarding.Ports
            where item.Active is not null
            select new TableElement("targets", $"{item.Port}", Ruleset.ValueOf(item.Active!.Value)),
            .. forwarding.Ports.Where(item => item.Yields).Select(item => new TableElement("yielding", $"{item.Port}")),
            .. forwarding.Served.Select(port => new TableElement("served", $"{port}")),
            .. forwarding.Peers.Select(peer => new TableElement("marks", $"{peer.Address}", MarkOf(peer))),
            .. forwarding.Peers.Select(peer => new TableElement("nodes", MarkOf(peer), $"{peer.Address}")),
            .. forwarding.Peers.Where(peer => peer.MayForward).Select(peer => new TableElement("forwarders", $"{peer.Address}")),
            .. from peer in forwarding.Peers
            from host in peer.Hosts
            select new TableElement("own_clients", $"{host} . {peer.Address}"),
            .. plan.Elements.Where(element => element.Set == Ruleset.Bridges),
        ];
        var script = new StringBuilder(Removal).Append(Rules(plan));
        Ruleset.Append(script, "add", elements.OrderBy(element => element.Key, StringComparer.Ordinal), Table);
        return script.ToString();
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    private static string Rules(NetworkPlan plan)
    {
        var (own, range) = (plan.Address, plan.Network.Range);
        var isVxlan = Text($"udp dport {Port} @th,96,24 {Port}");
        var isForwarded = Text($"ct mark & {MarkMask} == {Mark}");
        const string isFromOutside = $"iifname != \"lo\" iifname != \"{Ruleset.InterfacePrefix}*\" iifname != @{Ruleset.Bridges}";
        return Text(
            $$"""
            table {{Table}} {
              map targets { type inet_proto . inet_service : ipv4_addr . inet_service; }
              set yielding { type inet_proto . inet_service; }
              set served { type inet_proto . inet_service; }
              map marks { type ipv4_addr : mark; }
              map nodes { type mark : ipv4_addr; }
              set forwarders { type ipv4_addr; }
              set own_clients { type ipv4_addr . ipv4_addr; }
              set {{Ruleset.Bridges}} { type ifname; }

              chain translate {
                ip daddr { {{range}}, 127.0.0.0/8 } return
                fib daddr type local meta l4proto { tcp, udp } dnat ip to meta l4proto . th dport map @targets
              }
              chain translate_received {
                type nat hook prerouting priority -108;
                meta l4proto . th dport @yielding socket transparent 0 accept
                jump translate
              }
              chain translate_sent { type nat hook output priority -108; jump translate; }
              chain keep_source { type nat hook postrouting priority 85; oifname "{{Interface}}" snat ip to ip saddr; }

              chain mark_received {
                type filter hook prerouting priority -80;
                ct state new {{isFromOutside}} ip saddr . ip daddr != @own_clients ct mark set ip daddr map @marks
                {{isForwarded}} meta mark set {{Mark}}
              }
              chain mark_sent {
                type route hook output priority -80;
                {{isForwarded}} ct direction reply ct original ip daddr {{own}} meta mark set {{Mark}}
              }
              chain require_vxlan {
                type filter hook forward priority -10;
                meta mark {{Mark}} iifname != "{{Interface}}" oifname != "{{Interface}}" drop
              }

              chain inner_sent {
                type filter hook postrouting priority 300;
                oifname != "{{Interface}}" accept
                tcp flags & (syn | rst) == syn tcp option maxseg size set rt mtu
                meta mark set ct mark
              }
              chain outer_sent {
                type filter hook output priority -300;
                oifname "{{Ruleset.Tunnel}}" {{isVxlan}} goto address_outer
              }
              chain address_outer {
                ip daddr set meta mark map @nodes meta mark set 0 notrack accept
                drop
              }

              chain before_tracking {
                type filter hook prerouting priority -300;
                iifname "{{Ruleset.Tunnel}}" ip daddr {{own}} {{isVxlan}} notrack
                iifname "{{Interface}}" meta pkttype set host
              }
              chain outer_received { type filter hook input priority -10; {{isVxlan}} goto check_outer; }
              chain check_outer {
                iifname != "{{Ruleset.Tunnel}}" drop
                ip ttl != {{Ttl}} drop
                meta mark set 0
                ip saddr @forwarders meta mark set ip saddr map @marks
              }
              chain inner_received {
                type filter hook prerouting priority -150;
                iifname != "{{Interface}}" accept
                ct direction reply {{isForwarded}} accept
                meta mark 0 drop
                ip saddr {{range}} drop
                ip daddr != {{own}} drop
                ct state new meta l4proto . th dport @served ct mark set meta mark
                meta l4proto udp {{isForwarded}} ct mark set meta mark
                {{isForwarded}} accept
                drop
              }
            }

            """
        );
    }
}

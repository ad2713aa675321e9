using System.Globalization;
using Pryvd.Model.Networking;
using Pryvd.Network;
using static Pryvd.Network.PortForwardingRules;

namespace Pryvd.Agent.Networking;

/// <summary>Sets up the interface, the routes and the table of <see cref="PortForwardingRules"/>, while the node needs them.</summary>
internal sealed class VxlanLink(NetworkTools tools, Tunnel tunnel)
{
    private const int OverheadBytes = 50;

    /// <summary>Packets from the interface skip the second rule, and are routed as usual.</summary>
    private static readonly (string Selector, string Action)[] RoutingRules =
    [
        ($"priority 741 iif {Interface}", "goto 743"),
        (Text($"priority 742 fwmark {Mark}"), Text($"lookup {Port}")),
        ("priority 743", "nop"),
    ];

    /// <summary>
    /// With these settings, the kernel drops each packet from the interface that the table has not marked. The port therefore stays
    /// closed after a flush of the firewall.
    /// </summary>
    private static readonly string[] Settings =
    [
        $"/proc/sys/net/ipv4/conf/{Interface}/rp_filter",
        $"/proc/sys/net/ipv4/conf/{Interface}/src_valid_mark",
    ];

    private const string Ipv6Setting = $"/proc/sys/net/ipv6/conf/{Interface}/disable_ipv6";

    private (string Script, int Mtu)? _applied;
    private volatile string _problem = "";

    /// <summary>Why ports are not forwarded, or an empty string.</summary>
    public string Problem => _problem;

    /// <summary>A failure becomes the <see cref="Problem"/>, because the rest of the network works without this link.</summary>
    /// <param name="isUnverified">Whether another program or a reboot may have changed the machine since the last call.</param>
    public async Task ApplyAsync(NetworkPlan plan, bool isUnverified, CancellationToken cancel)
    {
        var script = For(plan);
        if ((script, tunnel.Mtu) == _applied && (script.Length == 0 || !isUnverified))
        {
            return;
        }

        try
        {
            if (script.Length == 0)
            {
                await RemoveAsync(cancel);
            }
            else
            {
                await tools.RunAsync(["nft", "-f", "-"], cancel, script);
                await SetUpAsync(plan, cancel);
            }

            (_applied, _problem) = ((script, tunnel.Mtu), "");
        }
        catch (NetworkException failure)
        {
            _applied = null;
            _problem = Text(
                $"ports are not forwarded between nodes ({failure.Message}); that needs a kernel with VXLAN, and UDP port {Port}"
            );
        }
    }

    public async Task RemoveAsync(CancellationToken cancel)
    {
        if (Tunnel.InterfaceNames().Contains(Interface))
        {
            await tools.RunAsync(["ip", "link", "delete", Interface], cancel);
        }

        await tools.RunAsync(["nft", "-f", "-"], cancel, Removal);

        // The command fails for rules that do not exist.
        var rules = RoutingRules.Select(rule => $"rule delete {rule.Selector} {rule.Action}\n");
        _ = await tools.TryAsync(["ip", "-force", "-batch", "-"], cancel, string.Concat(rules));
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    private async Task SetUpAsync(NetworkPlan plan, CancellationToken cancel)
    {
        // No node has this address. The table replaces it in each packet.
        var remote = plan.Network.At(PrivateNetwork.HalfSize);
        if (!Tunnel.InterfaceNames().Contains(Interface))
        {
            // VXLAN drops frames that come from its own MAC address, so each node needs another one.
            var mac = Text($"02:70:72:79:{(byte)(plan.Address.Value >> 8):x2}:{(byte)plan.Address.Value:x2}");
            var ends = $"dev {Ruleset.Tunnel} local {plan.Address} remote {remote}";
            var options = Text($"id {Port} dstport {Port} ttl {Ttl} nolearning noudpcsum");
            await RunIpAsync($"link add {Interface} address {mac} type vxlan {ends} {options}", cancel);
        }

        await RunIpAsync(Text($"link set {Interface} mtu {tunnel.Mtu - OverheadBytes} arp off"), cancel);
        string[] settings = File.Exists(Ipv6Setting) ? [.. Settings, Ipv6Setting] : Settings;
        await tools.RunAsync(["tee", .. settings], cancel, "1");
        List<string> commands =
        [
            $"link set {Interface} up",
            $"neighbor replace {remote} lladdr ff:ff:ff:ff:ff:ff dev {Interface} nud permanent",
            Text($"route replace default via {remote} dev {Interface} onlink table {Port}"),
        ];
        foreach (var (selector, action) in RoutingRules)
        {
            if ((await tools.RunAsync(["ip", "rule", "show", .. selector.Split(' ')], cancel)).Length == 0)
            {
                // systemd-networkd deletes the rules of all other protocols.
                commands.Add($"rule add {selector} {action} protocol kernel");
            }
        }

        await RunIpAsync(string.Join('\n', commands), cancel);
    }

    private Task<string> RunIpAsync(string commands, CancellationToken cancel) =>
        tools.RunAsync(["ip", "-batch", "-"], cancel, commands + "\n");
}

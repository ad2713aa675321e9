using System.Net;
using EndToEnd.Faults.Lab;
using EndToEnd.Network;
using Xunit.Abstractions;

namespace EndToEnd.Alerts;

/// <summary>V7: alerts about open ports and the private network, on two machines in an isolated network.</summary>
[Trait("Length", "Long")]
public sealed class NetworkAlertTests(ITestOutputHelper output) : AlertClusterTest(output)
{
    private const int PeerPort = 7411;

    [NetworkFact]
    public async Task V7_alerts_about_the_network_are_sent_and_resolved()
    {
        var lab = Own(new LabMachines(2));
        for (var host = 0; host < 2; host++)
        {
            // This range is reserved for documentation, and counts as public.
            var address = $"198.51.100.{host + 1}";
            lab.Network.Readdress(host, $"{address}/24");
            Nodes.Add(habitat: lab.HabitatOf(host) with { Listen = new IPEndPoint(IPAddress.Parse(address), PeerPort) });
        }

        await FormWithObserversAsync();
        var exposed = new ExpectedAlert("port_exposed", "cluster", "ports/db");
        await AddReceiversAsync([exposed]);
        await StartComponentsAsync(Component("db", $"{Idle}\nports: {{ sql: auto }}\n{On("n1")}"));
        await SeeSentAsync(exposed);
        await RunAsync("network", "enable", "--yes");

        await Task.WhenAll(
            SeeResolvedAsync(exposed),
            FollowTogetherAsync(
                new("network_link_broken", "cluster", "network/n1")
                {
                    Cause = () => RunOnSecondAsync($"nft add rule inet lab input udp dport {PeerPort} drop"),
                    Fix = () => RunOnSecondAsync("nft flush chain inet lab input"),
                },
                new("network_setup_failed", "cluster", "network/n2")
                {
                    // The lab mounts /run/hosts at /etc/hosts.
                    Cause = () => RunOnSecondAsync("mount -o remount,bind,ro /etc/hosts && echo 127.0.0.1 localhost >/run/hosts"),
                    Fix = () => RunOnSecondAsync("mount -o remount,bind,rw /etc/hosts"),
                }
            )
        );

        Task RunOnSecondAsync(string script) => Task.Run(() => lab.Run(1, "sh", "-c", script));
    }
}

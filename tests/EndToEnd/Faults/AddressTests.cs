using System.Net;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Faults;

/// <summary>
/// M1, M2: machine addresses are assigned late or change, and none is configured. Uses three real daemons that listen on all
/// interfaces.
/// </summary>
[Trait("Category", "Net")]
public sealed class AddressTests(ITestOutputHelper output) : ClusterTest(output)
{
    private static readonly IPEndPoint Everywhere = new(IPAddress.Any, 7411);

    /// <summary>
    /// Each connection to an abandoned address takes seconds to time out, and they time out one after the other.
    /// </summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    [LabFact("ip", "nft")]
    [Trait("requirement", "M2")]
    public async Task M2_two_of_three_members_get_new_addresses_at_once_and_the_cluster_keeps_working()
    {
        var network = await FormAsync();
        network.Readdress(0, "10.77.0.101/24");
        network.Readdress(1, "10.77.0.102/24");

        await ReadyAtAsync("10.77.0.101", "10.77.0.102", "10.77.0.3");
    }

    [LabFact("ip", "nft")]
    [Trait("requirement", "M2")]
    public async Task M2_members_that_start_before_their_addresses_are_assigned_keep_their_old_addresses()
    {
        var network = await FormAsync();
        foreach (var host in Enumerable.Range(0, 3))
        {
            Nodes[host].Kill();
            network.Readdress(host);
            network.Ip(host, "link", "add", "docker0", "type", "bridge");
            network.Ip(host, "addr", "add", "172.17.0.1/16", "dev", "docker0");
            network.Ip(host, "link", "set", "docker0", "up");
        }

        await Task.WhenAll(Nodes.Nodes.Select(node => node.StartAsync()));
        foreach (var host in Enumerable.Range(0, 3))
        {
            network.Readdress(host, $"10.77.0.{host + 1}/24");
        }

        await ReadyAtAsync("10.77.0.1", "10.77.0.2", "10.77.0.3");
    }

    [LabFact("ip", "nft")]
    [Trait("Length", "Long")]
    [Trait("requirement", "M2")]
    public async Task M2_a_member_comes_back_at_another_address()
    {
        var network = await FormAsync();
        Nodes[2].Kill();
        network.Readdress(2, "10.77.0.103/24");
        await Nodes[2].StartAsync();

        await ReadyAtAsync("10.77.0.1", "10.77.0.2", "10.77.0.103");
    }

    [LabFact("ip", "nft")]
    [Trait("Length", "Long")]
    [Trait("requirement", "M1")]
    public async Task M1_machines_that_have_IPv6_alone_form_a_cluster_and_find_each_other_after_a_change()
    {
        var network = Own(new LabNetwork(3));
        foreach (var host in Enumerable.Range(0, 3))
        {
            network.Readdress(host, $"fd00:77::{host + 1}/64");
        }

        await Nodes.FormAsync([
            .. network.Habitats.Select(
                (habitat, host) =>
                    habitat with
                    {
                        Listen = new IPEndPoint(IPAddress.Parse($"fd00:77::{host + 1}"), 7411),
                        Bound = new IPEndPoint(IPAddress.IPv6Any, 7411),
                    }
            ),
        ]);
        network.Readdress(1, "fd00:77::102/64");

        await ReadyAtAsync("[fd00:77::1]", "[fd00:77::102]", "[fd00:77::3]");
    }

    /// <summary>
    /// The third node is only in the second network, and the recorded addresses of the other nodes are in the first.
    /// </summary>
    [LabFact("ip", "nft")]
    [Trait("Length", "Long")]
    [Trait("requirement", "M1")]
    public async Task M1_a_machine_in_two_networks_is_reached_by_each_peer_in_the_one_that_they_share()
    {
        var network = Own(new LabNetwork(3));
        network.Readdress(0, "10.77.0.1/24", "10.88.0.1/24");
        network.Readdress(1, "10.77.0.2/24", "10.88.0.2/24");
        network.Readdress(2, "10.88.0.3/24");
        var habitats = network.Habitats.Select(habitat => habitat with { Bound = Everywhere }).ToArray();
        await Task.WhenAll(habitats.Select(habitat => Nodes.Add(habitat: habitat).StartAsync()).ToList());
        (await Nodes[1].JoinAsync(Nodes[0], await Nodes.InitAsync())).Ok();
        await File.WriteAllTextAsync(Nodes[2].PathOf("token"), await TestCluster.TokenAsync(Nodes[0]));
        (await Nodes[2].Cli("join", "10.88.0.1", "--token-file", Nodes[2].PathOf("token"))).Ok();
        await Nodes.VotersAsync(3);

        foreach (var next in new[] { Nodes[1], Nodes[2], Nodes[0] })
        {
            (await Nodes[2].Cli("raft", "transfer", next.Name)).Ok();
            await WriteAsync(next);
            await Nodes.SameDigestAsync();
        }
    }

    /// <summary>
    /// Only host names remain valid: the advertised names of the machines, or the peer names in the configuration.
    /// </summary>
    [LabTheory("ip", "nft", "unshare")]
    [Trait("Length", "Long")]
    [Trait("requirement", "M2")]
    [InlineData("PRYVD_ADVERTISE")]
    [InlineData("PRYVD_PEERS")]
    public async Task M2_all_addresses_change_at_once_and_the_nodes_find_each_other_by_name(string setting)
    {
        var network = Own(new LabNetwork(3));
        var hosts = Path.GetTempFileName();
        try
        {
            await WriteHostsFileAsync(hosts, "10.77.0.");
            await Nodes.FormAsync([
                .. network.Habitats.Select(
                    (habitat, host) =>
                        WithHostsFile(habitat, hosts) with
                        {
                            Environment = new Dictionary<string, string>
                            {
                                [setting] = setting == "PRYVD_PEERS" ? "n1.test,n2.test,n3.test" : $"n{host + 1}.test",
                            },
                        }
                ),
            ]);
            Enumerable.Range(0, 3).ToList().ForEach(host => network.Readdress(host, $"10.77.0.{host + 101}/24"));
            await WriteHostsFileAsync(hosts, "10.77.0.10");

            await ReadyAtAsync([
                .. Enumerable.Range(1, 3).Select(host => setting == "PRYVD_PEERS" ? $"10.77.0.{host + 100}" : $"n{host}.test"),
            ]);
        }
        finally
        {
            File.Delete(hosts);
        }
    }

    /// <summary>
    /// Debian maps a machine's own name to 127.0.1.1, so other machines cannot reach a program that binds to that name.
    /// </summary>
    [LabFact("ip", "nft", "unshare", "python3")]
    [Trait("Length", "Long")]
    [Trait("requirement", "R1")]
    public async Task R1_an_instance_is_reached_by_others_where_its_node_is_known_by_name_and_again_after_the_address_changed()
    {
        var network = Own(new LabNetwork(2));
        var hosts = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(hosts, "127.0.0.1 localhost\n127.0.1.1 n1.test\n");
            var habitat = WithHostsFile(network.Habitats[0], hosts);
            var node = Nodes.Add(
                habitat: habitat with
                {
                    Environment = new Dictionary<string, string> { ["PRYVD_ADVERTISE"] = "n1.test" },
                }
            );
            await node.StartAsync();
            await Nodes.InitAsync();
            await File.WriteAllTextAsync(
                node.PathOf("web.yaml"),
                """
                component: web
                command: [sh, -c, 'exec python3 -m http.server --bind "$PRYVD_BIND" 8080']
                ports: { http: 8080 }
                checks: [{ http: /, every: 500ms }]

                """
            );
            (await node.Cli("component", "apply", node.PathOf("web.yaml"), "--yes", "--timeout", "40s")).Ok();
            Assert.True(Answers("10.77.0.1"), "the other host cannot reach it");

            network.Readdress(0, "10.77.0.101/24");
            await Until.Holds("it is reached at the new address", () => Task.FromResult(Answers("10.77.0.101")), Timeout);
        }
        finally
        {
            File.Delete(hosts);
        }

        bool Answers(string address) =>
            network.Try(1, "python3", "-c", $"import urllib.request as web; web.urlopen('http://{address}:8080/', timeout=2)");
    }

    /// <summary>Returns an environment in which the given file replaces /etc/hosts.</summary>
    private static Habitat WithHostsFile(Habitat habitat, string hosts) =>
        habitat with
        {
            Bound = Everywhere,
            CommandPrefix =
            [
                .. habitat.CommandPrefix,
                "unshare",
                "--mount",
                "sh",
                "-c",
                $"mount --bind {hosts} /etc/hosts && exec \"$0\" \"$@\"",
            ],
        };

    private static Task WriteHostsFileAsync(string hosts, string start) =>
        File.WriteAllLinesAsync(
            hosts,
            Enumerable.Range(1, 3).Select(host => $"{start}{host} n{host}.test").Prepend("127.0.0.1 localhost")
        );

    private async Task<LabNetwork> FormAsync()
    {
        var network = Own(new LabNetwork(3));
        await Nodes.FormAsync([.. network.Habitats.Select(habitat => habitat with { Bound = Everywhere })]);
        return network;
    }

    private async Task ReadyAtAsync(params string[] hosts)
    {
        await Until.Holds(
            $"all are ready at {string.Join(", ", hosts)}",
            async () =>
            {
                var statuses = await Task.WhenAll(Nodes.Nodes.Select(node => node.TryStatusAsync()));
                return statuses.All(status =>
                    status is { Quorum: true }
                    && status.Members.All(member => member is { State: "ready", Role: "voter" })
                    && status
                        .Members.Select(member => member.Address)
                        .Order(StringComparer.Ordinal)
                        .SequenceEqual(hosts.Select(host => $"{host}:7411").Order(StringComparer.Ordinal))
                );
            },
            Timeout
        );
        await WriteAsync(Nodes[0]);
        await Nodes.SameDigestAsync();
    }

    private static async Task WriteAsync(Node node) => (await node.Cli("var", "set", $"{node.Name}=1")).Ok();
}

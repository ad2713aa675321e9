using System.Net;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Network;

/// <summary>The private network for plain processes, on three nodes with a stranger beside them.</summary>
public sealed class PrivateNetworkTests(ITestOutputHelper output) : NetworkTest(output, nodes: 3)
{
    private const int PublicPort = 8080;

    private const string Components = """
        component: cache
        command: [sh, -c, 'exec redis-server --bind $PRYVD_BIND --port $PRYVD_PORT_REDIS --dir $PRYVD_DATA --protected-mode no']
        ports: { redis: { internal: 6379 } }
        checks: [{ tcp: redis, every: 1s }]
        constraints: [{ tag: node, is: [n2, n3] }]
        routes: { cache.example: { port: redis, private: true } }
        home: move
        ---
        component: door
        command: [redis-server, --port, "8080", --save, "", --protected-mode, "no"]
        environment: { ADVERTISED: "${PRYVD_ADDRESS}" }
        ports: { http: { node: 8080, public: true } }
        constraints: [{ tag: node, is: n2 }]
        """;

    [NetworkFact]
    public async Task A_name_follows_its_instance_and_traffic_is_closed_encrypted_and_independent_of_the_daemons()
    {
        await Nodes.FormAsync(Lab.HabitatOf(0), Lab.HabitatOf(1), Lab.HabitatOf(2));
        await ApplyAsync(Components);
        var cache = (await InstancesAsync("cache"))[0];
        var (home, port) = (HostOf(cache.Node), cache.Ports["redis"]);
        Assert.Contains(port, Scan(home));
        string[] set = ["redis-cli", "-h", AddressOf(home), "-p", $"{port}", "set", "key", Word];
        Assert.NotEqual(0, await CaptureAsync(home, () => Task.FromResult(Lab.Run(0, set))));

        var shown = (await EnableAsync()).Error;
        Assert.Contains($"cache/0 redis: {port}/tcp on {cache.Node}", shown, StringComparison.Ordinal);
        Assert.Contains("  door/0\n", shown, StringComparison.Ordinal);
        var address = (await InstancesAsync("door"))[0].Address;
        Assert.StartsWith("10.74.", address, StringComparison.Ordinal);
        await WaitForOutputAsync(address, () => ExecAsync("door/0", "echo $ADVERTISED"));

        var client = await StartClientAsync("n1", "redis", "cache");
        Assert.Equal(0, await CaptureAsync(home, () => client.WaitUntilServedAsync()));
        Assert.Equal([PeerPort, PublicPort], Scan(1));
        Assert.Equal([PeerPort], Scan(2));
        await WaitForAnswerAsync(home, "0.cache.internal", 6379);
        await WaitForAnswerAsync(0, "cache.example", 6379);
        Assert.DoesNotContain("cache.example", (await Nodes[0].Cli("route", "list")).Ok().Out, StringComparison.Ordinal);
        Lab.Network.Ip(Stranger, "route", "add", "10.74.0.0/16", "via", AddressOf(home));
        Assert.False(Answers(Stranger, (await InstancesAsync("cache"))[0].Address, port));

        home = 3 - home;
        (await Nodes[0].Cli("component", "move", "cache/0", "--to", Nodes[home].Name, "--timeout", "60s")).Ok();
        await client.WaitUntilServedAsync();
        Assert.Empty(client.Errors(0, ClientLog.New));

        await SurviveFlushAsync(client, home);
        await SurviveStoppedDaemonsAsync(client);
        await SurviveDeathAndRebootAsync(client, home);
        Assert.Equal(1, client.Starts);

        await client.WaitUntilWaitingAsync();
        var disabledAt = ClientLog.Now;
        (await Nodes[0].Cli("network", "disable", "--yes")).Ok();
        await Until.Holds("connections end with the network", () =>
            Task.FromResult(client.Errors(disabledAt, ClientLog.Waiting).Count > 0)
        );
        const string traces = "nft list tables | grep pryvd; ip -o link | grep pryvd; cat /etc/hosts";
        await WaitForOutputAsync("127.0.0.1 localhost", () => Task.FromResult(Lab.Run(home, "sh", "-c", traces)));
        await Nodes.SameDigestAsync();
    }

    [NetworkFact]
    public async Task An_instance_keeps_running_while_a_stalled_node_may_still_send_it_connections()
    {
        await Nodes.FormAsync(Lab.HabitatOf(0), Lab.HabitatOf(1), Lab.HabitatOf(2));
        await EnableAsync();
        var stopped = Nodes[0].PathOf("stopped");
        await ApplyAsync(
            $$"""
            component: web
            command: [sh, -c, 'trap "touch {{stopped}}; exit" TERM; while :; do sleep 0.1; done']
            constraints: [{ tag: node, is: n1 }]
            ports: { http: { internal: 80 } }
            """
        );

        Nodes[2].Pause();
        var pausedAt = DateTime.UtcNow;
        (await Nodes[0].Cli("component", "stop", "web", "--yes", "--timeout", "90s")).Ok();
        Nodes[2].Resume();

        // A node becomes unreachable 3.5 s after its last report, which it sent at most a second before the pause.
        Assert.InRange(File.GetLastWriteTimeUtc(stopped) - pausedAt, TimeSpan.FromSeconds(2.5), Timeout);
    }

    /// <summary>Virtual servers that are containers often lack both.</summary>
    [NetworkFact]
    public async Task A_machine_without_TUN_needs_WireGuard_in_its_kernel()
    {
        Lab.Run(0, "mount", "-t", "tmpfs", "tmpfs", "/dev/net");
        var hasWireGuard = Lab.Run(0, "sh", "-c", "! ip link add trial type wireguard || echo yes")
            .Contains("yes", StringComparison.Ordinal);
        await Nodes.FormAsync(Lab.HabitatOf(0));

        var result = await Nodes[0].Cli("network", "enable", "--yes");

        if (hasWireGuard)
        {
            result.Ok();
            return;
        }

        result.Refused(1, "wireguard-go needs /dev/net/tun", "nothing was changed");
    }

    [NetworkFact]
    [Trait("Length", "Long")]
    public async Task Obstacles_are_named_before_and_after_the_network_is_on_and_only_trusted_nodes_may_call()
    {
        await Nodes.FormAsync(Lab.HabitatOf(0));
        await JoinAsync(1);
        Block(1, "udp dport 7411 drop");
        Lab.Network.Ip(1, "route", "add", "10.74.5.0/24", "dev", "host0");
        Lab.Network.Ip(1, "link", "add", "pryvd0", "type", "bridge");
        (await Nodes[0].Cli("network", "enable", "--yes", "--range", "10.74.0.0/16")).Refused(
            1,
            "n2 receives nothing on UDP port 7411 from n1",
            "n2: 10.74.0.0/16 overlaps 10.74.5.0/24",
            "n2: another program uses the interface name pryvd0",
            "nothing was changed"
        );
        Lab.Network.Ip(1, "link", "delete", "pryvd0");
        (await Nodes[0].Cli("network", "enable", "--range", "8.8.0.0/16")).Refused(1, "private /16");
        Assert.False((await Nodes[0].CliJson("network", "status")).Ok().Json.GetProperty("enabled").GetBoolean());
        Block(1, "");
        Assert.Contains("10.174.0.0/16", (await EnableAsync()).Out, StringComparison.Ordinal);

        await JoinAsync(2);
        await ApplyAsync(
            """
            component: cache
            count: each_node
            command: [redis-server, --port, "${PRYVD_PORT_REDIS}", --save, "", --protected-mode, "no"]
            ports: { redis: { internal: 6379 } }
            """
        );
        var byNode = (await InstancesAsync("cache")).ToDictionary(instance => instance.Node);
        var (first, third) = (byNode["n1"], byNode["n3"]);
        bool Reaches(int from, Pryv.V1.Instance to) => Answers(from, to.Address, to.Ports["redis"]);
        await Until.Holds("n3 reaches n1", () => Task.FromResult(Reaches(2, first)));
        (await Nodes[0].Cli("node", "tag", "n3", "operate=no")).Ok();
        await Until.Holds("n3 cannot call n1", () => Task.FromResult(!Reaches(2, first)));
        Assert.True(Reaches(0, third));
        await EnableAsync();

        Block(1, "iifname pryvd0 ct state new drop");
        (await Nodes[0].Cli("network", "status")).Refused(1, "n1 to n2: the tunnel was established", "ufw allow in on pryvd+");
        Block(1, "udp dport 7411 meta length > 1300 drop");
        (await Nodes[0].Cli("network", "status")).Refused(1, "n1 to n2: small packets arrive", "--mtu 1200");
        await Until.Holds(
            "the broken pair is an alert",
            async () => (await Nodes[0].StatusAsync()).Needs.Any(need => need.Code == "network_link_broken"),
            Timeout,
            Poll
        );
        (await Nodes[0].Cli("network", "enable", "--mtu", "1200")).Ok();

        Lab.Network.Readdress(1, "10.77.0.12/24");
        await Until.Holds(
            "the tunnel of n3 follows the new address of n2",
            () =>
                Task.FromResult(
                    Lab.Run(2, "wg", "show", "pryvd0", "endpoints").Contains("10.77.0.12:", StringComparison.Ordinal)
                ),
            Timeout,
            Poll
        );
        await Until.Holds("n1 reaches n2 again", () => Task.FromResult(Reaches(0, byNode["n2"])), Timeout, Poll);

        Nodes[2].Kill();
        (await Nodes[0].Cli("node", "decommission", "n3", "--yes", "--accept-loss")).Ok();
        await WaitForOutputAsync("1", () => Task.FromResult(Lab.Run(0, "sh", "-c", "wg show pryvd0 peers | wc -l")));
    }

    [NetworkFact]
    [Trait("Length", "Long")]
    public async Task After_a_reboot_programs_and_the_follow_hook_wait_for_the_tunnel()
    {
        await Nodes.FormAsync(Lab.HabitatOf(0), Lab.HabitatOf(1), Lab.HabitatOf(2));
        await EnableAsync();
        var log = Nodes[0].PathOf("starts.log");
        string Record(string name) => $"grep -q ^pryvd0 /proc/net/route && echo {name} up >> {log} || echo {name} down >> {log}";
        await ApplyAsync(
            $$"""
            component: app
            count: each_node
            command: [sh, -c, '{{Record("app")}}; exec sleep 1000']
            ---
            component: db
            replicas: 3
            command: [sleep, "1000"]
            hooks: { follow: [sh, -c, '{{Record("follow")}}'], promote: ["true"] }
            """
        );
        var host = (await InstancesAsync("db")).Where(replica => replica.Role == "follower").Max(replica => HostOf(replica.Node));

        Nodes[host].Kill();
        Lab.Network.PowerOff(host);
        await File.WriteAllTextAsync(log, "");
        Lab.SlowDown(host, "wg");
        Lab.PowerOn(host);
        await Nodes[host].StartAsync();

        await Until.Holds(
            "the program and the hook have run",
            async () => (await File.ReadAllLinesAsync(log)).Length >= 2,
            Timeout,
            Poll
        );
        Assert.Equal(["app up", "follow up"], (await File.ReadAllLinesAsync(log)).Order(StringComparer.Ordinal));
    }

    private async Task JoinAsync(int host)
    {
        var node = Nodes.Add(habitat: Lab.HabitatOf(host) with { Bound = new IPEndPoint(IPAddress.Any, PeerPort) });
        await node.StartAsync();
        (await node.JoinAsync(Nodes[0], await TestCluster.TokenAsync(Nodes[0], "--role", "observer"))).Ok();
    }

    /// <summary>Replaces the rule of a host's own firewall.</summary>
    private void Block(int host, string rule) =>
        Lab.Run(host, "nft", $"flush chain inet lab input; {(rule.Length > 0 ? $"add rule inet lab input {rule}" : "")}");

    private async Task SurviveFlushAsync(ClientLog client, int home)
    {
        Lab.Run(0, "nft", "flush", "ruleset");
        Lab.Run(home, "nft", "flush", "ruleset");
        await client.WaitUntilServedAsync();
        Assert.False(Answers(Stranger, AddressOf(home), (await InstancesAsync("cache"))[0].Ports["redis"]));
    }

    /// <summary>Stops the daemons one after the other, which also takes the quorum, and starts them again.</summary>
    private async Task SurviveStoppedDaemonsAsync(ClientLog client)
    {
        await client.WaitUntilWaitingAsync();
        var since = ClientLog.Now;
        foreach (var node in Nodes.Nodes.Reverse())
        {
            await node.TerminateAsync();
            await client.WaitUntilServedAsync();
        }

        await Task.WhenAll(Nodes.Nodes.Select(node => node.StartAsync()));
        await Nodes.VotersAsync(3);
        await EnableAsync();
        await client.WaitUntilServedAsync();
        Assert.Empty(client.Errors(since));
    }

    private async Task SurviveDeathAndRebootAsync(ClientLog client, int home)
    {
        var since = ClientLog.Now;
        Lab.Network.Unplug(home);
        Nodes[home].Kill();
        Lab.Network.PowerOff(home);
        await Until.Holds(
            "the connection that waits for a reply is reset",
            () => Task.FromResult(client.Errors(since, ClientLog.Waiting).Count > 0),
            Timeout,
            Poll
        );
        Lab.PowerOn(home);
        await Nodes[home].StartAsync();
        await client.WaitUntilServedAsync();
    }
}

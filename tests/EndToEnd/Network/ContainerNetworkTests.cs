using EndToEnd.Components;
using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Network;

/// <summary>The private network for containers, on two nodes that each have an engine, with a stranger beside them.</summary>
public sealed class ContainerNetworkTests(ITestOutputHelper output) : NetworkTest(output, nodes: 2)
{
    private const int PublishedPort = 8080;

    /// <summary>The part 'hidden' declares no port, as is usual for a database in a compose file.</summary>
    private const string Shop = """
        component: shop
        home: move
        ports:
          cache: { part: cache, port: 6379 }
          door: { part: cache, port: 6379, node: 8080, internal: 80 }
        parts:
          cache:
            image: localhost/programs:1
            command: [redis-server, --save, "", --protected-mode, "no"]
          hidden:
            image: localhost/programs:1
            command: [redis-server, --save, "", --protected-mode, "no", --port, "7000"]
            names: [db]
            networks: [shared]
        """;

    private const string Clients = """
        component: front
        count: each_node
        parts:
          web:
            image: localhost/programs:1
            command: [sleep, "1000"]
            networks: [shared]
            stop: { grace: 100ms }
        """;

    [NetworkFact("podman", "runc", "/bin/busybox", "/usr/lib/postgresql")]
    public async Task Containers_reach_each_other_by_name_on_any_node_and_strangers_reach_only_what_is_published()
    {
        var engines = Enumerable.Range(0, 2).Select(host => Own(ContainerEngine.New(enter: Lab.Enter(host)))).ToList();
        ProgramImage.Build(engines[0], "localhost/programs:1");
        Habitat HabitatOf(int host) =>
            Lab.HabitatOf(host) with
            {
                Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = engines[host].Socket },
            };
        await Nodes.FormAsync(HabitatOf(0));
        await Nodes.Add(habitat: HabitatOf(1)).StartAsync();
        (await Nodes[1].JoinAsync(Nodes[0], await TestCluster.TokenAsync(Nodes[0]), TestCluster.JoinTimeout)).Ok();
        await EnableAsync();

        // The clients start first, so they must learn the names while they run.
        await ApplyAsync(Clients);
        await ApplyAsync(Shop);
        var home = HostOf((await InstancesAsync("shop"))[0].Node);
        Assert.Equal(0, await CaptureAsync(home, ExpectAllReachableAsync));
        Assert.Equal([PeerPort, PublishedPort], Scan(home));
        var direct = (await ExecAsync("shop/0/cache", "busybox hostname -i")).Trim().Split(' ')[0];
        Lab.Network.Ip(Stranger, "route", "add", direct, "via", AddressOf(home));
        Assert.False(Answers(Stranger, direct, 6379));

        // The reload of a firewall also removes the engine's rules.
        Lab.Run(home, "sh", "-ec", "nft flush ruleset; ip -4 route flush dev pryvd0; echo 0 >/proc/sys/net/ipv4/ip_forward");
        await WaitForAnswerAsync(Stranger, AddressOf(home), PublishedPort);
        await ExpectAllReachableAsync();

        (await Nodes[0].Cli("component", "move", "shop/0", "--to", Nodes[1 - home].Name, "--timeout", "90s")).Ok();
        await ExpectAllReachableAsync();

        await ApplyAsync(
            """
            component: solo
            image: localhost/programs:1
            command: [sh, -c, "redis-cli -h shop.internal set solo started && exec sleep 1000"]
            stop: { grace: 100ms }
            """
        );
        await WaitForOutputAsync("started", () => Task.FromResult(Lab.Run(0, "redis-cli", "-h", "shop.internal", "get", "solo")));

        await ChangeRangeAsync();

        // The client is on the first node, which must outlive the database.
        if (home == 1)
        {
            (await Nodes[0].Cli("component", "move", "shop/0", "--to", "n2", "--timeout", "90s")).Ok();
        }

        var client = (await InstancesAsync("front")).Single(instance => instance.Node == "n1").Id;
        var waiting = ExecAsync($"{client}/web", "redis-cli -h db -p 7000 blpop nothing 0");
        const string blocked = "redis-cli -h hidden.shop.internal -p 7000 info clients | grep ^blocked";
        await WaitForOutputAsync("blocked_clients:1", () => Task.FromResult(Lab.TryRun(0, "sh", "-c", blocked).Text));
        Lab.Network.Unplug(1);
        Assert.Contains("abort", await waiting, StringComparison.Ordinal);
    }

    /// <summary>
    /// The engine wrote the first address of 'shop' into the hosts file of 'solo'. That line must not outlast the network.
    /// </summary>
    private async Task ChangeRangeAsync()
    {
        Task<string> CountAsync(string name) => ExecAsync("solo/0", $"busybox grep -cF {name} /etc/hosts; true");
        await WaitForOutputAsync("1", () => CountAsync("0.shop.internal"));
        (await Nodes[0].Cli("network", "disable", "--yes")).Ok();
        await WaitForOutputAsync("0", () => CountAsync("shop.internal"));
        foreach (var host in Enumerable.Range(0, 2))
        {
            await WaitForOutputAsync("", () => Task.FromResult(Lab.Run(host, "ss", "-Hlun", $"sport = :{PeerPort}")));
        }

        (await Nodes[0].Cli("network", "enable", "--yes", "--range", "10.75.0.0/16")).Ok();
        await WaitForOutputAsync("PONG", () => ExecAsync("solo/0", "busybox timeout 5 redis-cli -h shop.internal ping"));
        await ExpectAllReachableAsync();
    }

    private async Task ExpectAllReachableAsync()
    {
        string[] targets = ["db -p 7000", "hidden -p 7000", "cache.shop.internal", "shop.internal", "0.shop.internal -p 80"];
        var script = string.Join("; ", targets.Select(target => $"busybox timeout 5 redis-cli -h {target} set key {Word}"));
        foreach (var instance in await InstancesAsync("front"))
        {
            await WaitForOutputAsync(string.Join('\n', targets.Select(_ => "OK")), () => ExecAsync($"{instance.Id}/web", script));
            await WaitForAnswerAsync(HostOf(instance.Node), "hidden.shop.internal", 7000);
            await WaitForAnswerAsync(HostOf(instance.Node), "shop.internal", 6379);
        }
    }
}

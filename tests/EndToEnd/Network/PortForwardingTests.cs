using EndToEnd.Components;
using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Network;

/// <summary>Connections that cross nodes, on three nodes with a stranger beside them.</summary>
public sealed class PortForwardingTests(ITestOutputHelper output) : NetworkTest(output, nodes: 3)
{
    private const string Port = "2525";

    /// <summary>A network namespace behind a bridge with the name that podman would give it.</summary>
    private const string AddContainer = """
        ip netns add container
        ip link add podman7 type veth peer name eth0 netns container
        ip address add 10.89.7.1/24 dev podman7
        ip link set podman7 up
        ip -n container address add 10.89.7.2/24 dev eth0
        ip -n container link set eth0 up
        ip -n container route add default via 10.89.7.1
        """;

    private static readonly string[] InContainer = ["ip", "netns", "exec", "container"];

    [NetworkFact]
    public async Task A_service_sees_its_client_through_every_node_and_only_nodes_can_forward()
    {
        await Nodes.FormAsync(Lab.HabitatOf(0), Lab.HabitatOf(1), Lab.HabitatOf(2));
        Lab.Network.Ip(1, "route", "add", AddressOf(0), "dev", "host0", "mtu", "1280");
        await EnableAsync();
        Assert.Contains(" mtu 1220 ", Lab.Run(1, "ip", "link", "show", "pryvd0"), StringComparison.Ordinal);
        Assert.Contains(" mtu 1380 ", Lab.Run(2, "ip", "link", "show", "pryvd0"), StringComparison.Ordinal);
        Lab.Run(0, "sh", "-ec", AddContainer);
        await ApplyAsync(
            $$"""
            component: mail
            command: [{{string.Join(", ", Tool)}}, mirror, "{{Port}}"]
            ports: { smtp: { node: {{Port}}, public: all_nodes } }
            constraints: [{ tag: node, is: [n2, n3] }]
            home: move
            """
        );
        await ExpectClientAddressAsync();

        var home = 3 - HostOf((await InstancesAsync("mail"))[0].Node);
        (await Nodes[0].Cli("component", "move", "mail/0", "--to", Nodes[home].Name, "--timeout", "60s")).Ok();
        await ExpectClientAddressAsync();
        await WaitForOutputAsync("10.74", () => Task.FromResult(Prefix(Visit(home, AddressOf(0)))));

        var address = (await InstancesAsync("mail"))[0].Address;
        string[] visit = [.. InContainer, .. Tool, "visit", address, Port, "tcp"];
        await WaitForOutputAsync("10.74", () => Task.FromResult(Prefix(Lab.TryRun(0, visit).Text)));
        Lab.Run(home, "nft", "table netdev frames { chain c { type filter hook ingress device pryvd3 priority 0; }; }");
        Lab.Run(home, "nft", "add rule netdev frames c ether saddr 02:00:00:00:00:01 counter");
        Lab.Run(Stranger, [.. Tool, "inject", AddressOf(home)]);
        Lab.Run(0, [.. Tool, "inject", address]);
        Lab.Run(0, [.. InContainer, .. Tool, "inject", address]);
        Lab.Run(0, [.. InContainer, .. Tool, "inject", AddressOf(home)]);
        await ExpectClientAddressAsync();
        Assert.Contains("packets 0 ", CountFrames(), StringComparison.Ordinal);

        // Without the rules, the same frame arrives.
        await Nodes[home].TerminateAsync();
        Lab.Run(home, "nft", "delete table ip pryvd_forwarding");
        Lab.Run(Stranger, [.. Tool, "inject", AddressOf(home)]);
        await Until.Holds("the frame arrives", () =>
            Task.FromResult(CountFrames().Contains("packets 1 ", StringComparison.Ordinal))
        );

        string CountFrames() => Lab.Run(home, "nft", "list table netdev frames");
        static string Prefix(string text) => string.Join('.', text.Split('.').Take(2));
    }

    [NetworkFact("podman", "runc", "/bin/busybox", "/usr/lib/postgresql")]
    public async Task A_published_port_stays_at_its_node_until_a_person_moves_the_project()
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
        await ApplyAsync(
            $$"""
            component: shop
            home: move
            ports:
              door: { part: cache, port: 6379, node: {{Port}} }
              game: { part: cache, port: 7000, node: 7000, protocol: udp }
            parts:
              cache:
                image: localhost/programs:1
                command: [redis-server, --save, "", --protected-mode, "no"]
            """
        );
        var first = HostOf((await InstancesAsync("shop"))[0].Node);

        (await Nodes[0].Cli("node", "drain", Nodes[first].Name, "--yes", "--timeout", "90s")).Ok();

        Assert.Equal(Nodes[1 - first].Name, (await InstancesAsync("shop"))[0].Node);
        var askAddress = $"timeout 2 redis-cli -h {AddressOf(first)} -p {Port} client info | grep -o ' addr=[0-9.]*'";
        Task<string> AskAddressAsync() => Task.FromResult(Lab.TryRun(Stranger, "sh", "-c", askAddress).Text);
        await WaitForOutputAsync($"addr={AddressOf(Stranger)}", AskAddressAsync);

        // The first large datagram in each direction only teaches its sender the MTU.
        var container = Lab.Run(1 - first, "sh", "-c", "ls /run/netns | grep ^netns-");
        using var game = Lab.Start(1 - first, ["ip", "netns", "exec", container, .. Tool, "mirror", "7000"]);
        string[] play = [.. Tool, "visit", AddressOf(first), "7000", "udp"];
        await WaitForOutputAsync(AddressOf(Stranger), () => Task.FromResult(Lab.TryRun(Stranger, play).Text));
        game.Kill();

        using (var own = Lab.Start(first, [.. Tool, "mirror", Port]))
        {
            await WaitForOutputAsync(AddressOf(Stranger), () => Task.FromResult(Visit(Stranger, AddressOf(first))));
            own.Kill();
            await own.WaitForExitAsync();
        }

        (await Nodes[0].Cli("node", "restore", Nodes[first].Name)).Ok();
        (await Nodes[0].Cli("component", "move", "shop/0", "--to", Nodes[first].Name, "--timeout", "90s")).Ok();
        await WaitForOutputAsync($"addr={AddressOf(Stranger)}", AskAddressAsync);
        const string traces = "nft list tables | grep pryvd_forwarding; ip -o link | grep pryvd3; ip rule | grep ^74; true";
        for (var host = 0; host < 2; host++)
        {
            await WaitForOutputAsync("", () => Task.FromResult(Lab.Run(host, "sh", "-c", traces)));
        }
    }

    [NetworkFact]
    public async Task Connections_to_and_from_the_address_of_a_dead_node_end()
    {
        await Nodes.FormAsync(Lab.HabitatOf(0), Lab.HabitatOf(1), Lab.HabitatOf(2));
        await EnableAsync();
        await ApplyAsync(
            """
            component: cache
            count: each_node
            command: [redis-server, --port, "7000", --save, "", --protected-mode, "no"]
            ports: { redis: 7000 }
            checks: [{ tcp: redis, every: 1s }]
            """
        );
        var addresses = (await InstancesAsync("cache")).ToDictionary(instance => HostOf(instance.Node), item => item.Address);
        using var toDead = Lab.Start(0, Block(addresses[2]));
        using var toLive = Lab.Start(0, Block(addresses[1]));
        using var fromDead = Lab.Start(2, Block(addresses[0]));
        for (var host = 0; host < 3; host++)
        {
            await WaitForOutputAsync("blocked_clients:1", () => CountBlockedAsync(host));
        }

        Lab.Network.Unplug(2);

        await toDead.WaitForExitAsync().WaitAsync(Timeout);
        await WaitForOutputAsync("blocked_clients:0", () => CountBlockedAsync(0));
        Assert.False(toLive.HasExited);

        static string[] Block(string address) => ["redis-cli", "-h", address, "-p", "7000", "blpop", "nothing", "0"];
        Task<string> CountBlockedAsync(int host) =>
            Task.FromResult(Lab.TryRun(host, "sh", "-c", "redis-cli -p 7000 info clients | grep ^blocked").Text);
    }

    private string Visit(int from, string address) => Lab.TryRun(from, [.. Tool, "visit", address, Port, "tcp"]).Text;

    private async Task ExpectClientAddressAsync()
    {
        for (var host = 0; host < 3; host++)
        {
            await WaitForOutputAsync(AddressOf(Stranger), () => Task.FromResult(Visit(Stranger, AddressOf(host))));
        }
    }
}

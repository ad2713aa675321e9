using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Components;

[Trait("Length", "Long")]
public sealed class PortForwardTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Project = """
        name: shop
        services:
          echo:
            image: localhost/programs:1
            command: busybox nc -ll -p 7000 -e cat
            environment: { DB_PASSWORD: correct-horse }
            stop_grace_period: 100ms
            restart: always
          sum:
            image: localhost/programs:1
            command: busybox nc -ll -p 7001 -e busybox sha256sum
            stop_grace_period: 100ms
            restart: always
        """;

    private const string Replicas = """
        component: db
        replicas: 2
        ports: { main: 7000 }
        command:
          - python3
          - -c
          - |
            import os, socket
            server, clients = socket.create_server((os.environ["PRYVD_BIND"], 7000)), []
            while True:
                clients.append(server.accept()[0])
                clients[-1].send(os.environ["PRYVD_NODE"].encode() + b"\n")
        hooks:
          promote: ["true"]
          follow: ["true"]
          position: [echo, "1"]
        """;

    [ContainerFact]
    public async Task Every_node_forwards_to_an_unpublished_port_of_a_container_and_to_nothing_else()
    {
        var podman = Own(ContainerEngine.New());
        ProgramImage.Build(podman, "localhost/programs:1");
        var engine = new Habitat { Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = podman.Socket } };
        await Nodes.FormAsync(engine, engine, engine);
        await ApplyAsync("compose.yaml", Project);
        var data = RandomNumberGenerator.GetBytes(8 << 20);
        foreach (var node in Nodes.Nodes)
        {
            using var echo = new CliLines(node, "port-forward", "shop/echo", ":7000");
            var replies = await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => ExchangeAsync(echo, data)));
            Assert.All(replies, reply => Assert.True(reply.AsSpan().SequenceEqual(data)));
        }

        using var sum = new CliLines(Nodes[0], "port-forward", "shop/sum", ":7001");
        Assert.StartsWith(
            Convert.ToHexStringLower(SHA256.HashData(data)),
            Encoding.ASCII.GetString(await ExchangeAsync(sum, data))
        );
        using var neighbour = new CliLines(Nodes[0], "port-forward", "shop/sum", ":7000");
        await AssertResetAsync(() => ExchangeAsync(neighbour, []));
        (await Nodes[0].Cli("port-forward", "shop/none", "7000")).Refused(4, "has no service none");

        var audit = (await Nodes[0].Cli("audit")).Ok().Out;
        Output.WriteLine(audit);
        Assert.Matches("entered +ForwardPort +instance/shop/0/sum .*port 7001", audit);
        Assert.Matches("changed +ApplyComponents +component/shop", audit);
        Assert.DoesNotContain("revealed", audit);
    }

    [Fact]
    public async Task Connections_follow_the_primary_and_reach_only_the_declared_ports_of_a_process()
    {
        await Nodes.FormThreeAsync();
        await ApplyAsync("db.yaml", Replicas);
        (await Nodes[0].Cli("port-forward", "db", $":{Nodes[0].Listen.Port}")).Refused(1, "does not declare", "7000");
        (await Nodes[0].Cli("port-forward", "db", "7000:")).Refused(2, "not a valid port");
        using var forward = new CliLines(Nodes[0], "port-forward", "db", ":7000");
        using var before = new StreamReader(await ConnectAsync(forward));
        var primary = await before.ReadLineAsync().WaitAsync(Until.DefaultTimeout);
        Assert.Equal(
            primary,
            (await PryvdProgram.RunAsync(["exec", "--socket", Nodes[0].Socket, "db", "printenv", "PRYVD_NODE"])).Ok().Out.Trim()
        );

        await Until.Holds("the switchover succeeds", async () =>
            (await Nodes[0].Cli("component", "switchover", "db/0")).ExitCode == 0
        );
        await Record.ExceptionAsync(() => before.ReadLineAsync()).WaitAsync(Until.DefaultTimeout);
        using var after = new StreamReader(await ConnectAsync(forward));
        Assert.Matches($"^(?!{primary})n[123]$", await after.ReadLineAsync().WaitAsync(Until.DefaultTimeout));
    }

    private static async Task AssertResetAsync(Func<Task> exchange) =>
        Assert.True(await Record.ExceptionAsync(exchange) is IOException or SocketException);

    private static async Task<NetworkStream> ConnectAsync(CliLines forward)
    {
        var line = await Until.Found("the port is open", () => Task.FromResult(forward.Lines is [var first, ..] ? first : null));
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPEndPoint.Parse(line.Split(' ')[1]));
        return new NetworkStream(socket, ownsSocket: true);
    }

    private static async Task<byte[]> ExchangeAsync(CliLines forward, byte[] data)
    {
        using var timeout = new CancellationTokenSource(2 * Until.DefaultTimeout);
        await using var stream = await ConnectAsync(forward);
        using var reply = new MemoryStream();
        var receiving = stream.CopyToAsync(reply, timeout.Token);
        await stream.WriteAsync(data, timeout.Token);
        stream.Socket.Shutdown(SocketShutdown.Send);
        await receiving;
        return reply.ToArray();
    }

    private async Task ApplyAsync(string name, string text)
    {
        await File.WriteAllTextAsync(Nodes[0].PathOf(name), text);
        (await Nodes[0].Cli("component", "apply", Nodes[0].PathOf(name), "--yes")).Ok();
    }
}

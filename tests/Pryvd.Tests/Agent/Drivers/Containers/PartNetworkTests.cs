using Pryvd.Agent.Drivers;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Drivers.Containers;

/// <summary>
/// Tests the network that the containers of an instance share, using a real engine in its own network namespace.
/// </summary>
[Trait("Category", "Containers")]
public sealed class PartNetworkTests(EngineFixture fixture) : IClassFixture<EngineFixture>, IAsyncLifetime
{
    private const int Published = 18_080;
    private const string Busybox = "/bin/busybox";
    private const string Range = "10.92.7.0/24";
    private const string Address = "10.92.7.9";

    private readonly ContainerLab _lab = new(fixture.Isolated, fixture.Image);

    private ContainerEngine Engine => fixture.Isolated;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _lab.DisposeAsync();

        // A killed guard leaves its networks behind for the next guard.
        Engine.Run("network", "prune", "--force");
    }

    [Fact]
    public async Task Containers_reach_each_other_by_name_however_often_they_start_and_one_port_is_open_on_the_node()
    {
        var web = await StartAsync("web", Server("web"), ports: [new PublishedPort(Published, 80, "", PortProtocol.Tcp)]);
        var db = await StartAsync("db", Server("db"));
        Assert.Equal("db", await QueryFromContainer(web, "db"));
        Assert.Equal("web", await QueryFromContainer(db, "web"));
        Assert.Equal("web", QueryFromNode("127.0.0.1", Published));

        var macAddress = await Output(db, "cat /sys/class/net/eth0/address");
        await _lab.StopAsync(db, signal: "SIGKILL");
        await _lab.EndOf(db);
        db = await StartAsync("db", Server("again"));

        // The MAC address must stay the same, because other containers cache it.
        Assert.Equal(macAddress, await Output(db, "cat /sys/class/net/eth0/address"));
        Assert.Equal("again", await QueryFromContainer(web, "db"));
        Assert.Equal("web", await QueryFromContainer(db, "web"));
    }

    [Fact]
    public async Task Containers_reach_programs_of_the_node_by_name()
    {
        using var program = Engine.StartInNamespace(Busybox, "nc", "-ll", "-p", "18081", "-e", Busybox, "echo", "program");
        try
        {
            var web = await StartAsync("web", Server("web"));
            await DriverLab.Until("the program answers", () => QueryFromNode("127.0.0.1", 18_081) == "program");
            Assert.Equal("program", await QueryFromContainer(web, "worker", 18_081));
        }
        finally
        {
            program.Kill();
        }
    }

    [Fact]
    public async Task A_container_can_use_the_network_of_another_or_no_network()
    {
        await StartAsync("db", Server("db"));
        var client = await StartAsync("client", "exec sleep 100", "db");
        Assert.Equal("db", await QueryFromContainer(client, "127.0.0.1"));

        var alone = await StartAsync("alone", "exec sleep 100", PartNetwork.None);
        Assert.Equal("lo", await Output(alone, "ls /sys/class/net"));
    }

    [Fact]
    public async Task Each_instance_has_its_own_network_which_is_removed_with_it_even_after_the_guard_was_killed()
    {
        var one = await StartAsync("db", Server("one"));
        var other = await StartAsync("db", Server("other"), instance: new InstanceId("other", 0));
        var web = await StartAsync("web", Server("web"));
        Assert.Equal("one", await QueryFromContainer(web, "db"));
        Assert.Equal(2, Networks());

        await _lab.KillGuardAsync();
        await _lab.RestartDaemonAsync();
        foreach (var request in (StartRequest[])[one, other])
        {
            await _lab.StopAsync(request, signal: "SIGKILL");
            await _lab.EndOf(request);
        }

        await DriverLab.Until("the network without containers is gone", () => Networks() == 1);
        await _lab.StopAsync(web, signal: "SIGKILL");
        await DriverLab.Until("no network is left", () => Networks() == 0);
    }

    [Fact]
    public async Task The_removal_of_a_network_is_retried_if_the_engine_refuses_it()
    {
        var web = await StartAsync("web", Server("web"));
        Engine.Run(
            "run",
            "--detach",
            "--name=visitor",
            $"--network={NetworkNames().Single()}",
            "--entrypoint=sleep",
            "localhost/tiny:1",
            "100"
        );

        await _lab.StopAsync(web, signal: "SIGKILL");
        await DriverLab.Until("the engine refuses", () =>
            _lab.GuardLog.Contains("network was not removed", StringComparison.Ordinal)
        );
        Engine.Run("kill", "visitor");
        Engine.Run("rm", "--force", "visitor");

        await DriverLab.Until("no network is left", () => Networks() == 0);
    }

    /// <summary>
    /// A container that joins a foreign network later could reach the instance's databases. Only the network of the compose
    /// project that the component took over may be joined. No engine allows two networks with the same subnet.
    /// </summary>
    [Fact]
    public async Task An_instance_does_not_join_a_foreign_network_with_the_same_subnet()
    {
        Engine.Run("network", "create", "--subnet", Range, "--label", "com.docker.compose.project=shop", "shop_default");
        var error = await Assert.ThrowsAsync<DriverException>(() => StartAsync("db", "exec sleep 100", isFixed: true));
        Assert.Contains("'docker network rm shop_default'", error.Message, StringComparison.Ordinal);

        Engine.Run("network", "rm", "shop_default");
        Engine.Run("network", "create", "--subnet", Range, "--label", "com.docker.compose.project=core", "core_default");
        Assert.StartsWith(
            Address,
            await Output(await StartAsync("db", "exec sleep 100", isFixed: true), "hostname -i"),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task An_engine_without_free_networks_is_a_clear_error()
    {
        for (var number = 0; ; number++)
        {
            Assert.True(number < 10, "the engine has more networks than it was given");
            try
            {
                await StartAsync("db", "exec sleep 100", instance: new InstanceId("many", number));
            }
            catch (DriverException error)
            {
                Assert.Contains("No subnet is left", error.Message, StringComparison.Ordinal);
                Assert.Contains("prune", error.Message, StringComparison.Ordinal);
                return;
            }
        }
    }

    [Fact]
    public async Task Names_resolve_through_DNS_also_under_the_next_guard()
    {
        // The engine's server knows neither of these names, and podman has no server at this address.
        const string ask = "busybox timeout 1 busybox nslookup -type=a";
        var web = await StartAsync("web", "echo 10.1.2.3 db.shop.internal >> /etc/hosts; exec sleep 100");
        async Task<bool> ResolvesAsync(string query) =>
            (await Output(web, $"{ask} {query}")).Contains("Name:", StringComparison.Ordinal);
        await DriverLab.Until("a private name resolves", () => ResolvesAsync("db.shop.internal."));

        await _lab.KillGuardAsync();
        await _lab.RestartDaemonAsync();
        await DriverLab.Until("a program's name resolves", () => ResolvesAsync("worker. 127.0.0.11"));
    }

    private static string Server(string name) => $"echo {name} > /tmp/name; exec nc -ll -p 80 -e cat /tmp/name";

    private int Networks() => NetworkNames().Count();

    private IEnumerable<string> NetworkNames() =>
        Engine
            .Run("network", "ls", "--format", "{{.Name}}")
            .Split('\n')
            .Where(name => name.StartsWith("pryvd", StringComparison.Ordinal));

    private async Task<StartRequest> StartAsync(
        string part,
        string script,
        string network = "",
        InstanceId? instance = null,
        IReadOnlyList<PublishedPort>? ports = null,
        bool isFixed = false
    )
    {
        var id = (instance ?? new InstanceId("core", 0)) with { Part = part };
        var request = _lab.Shell(script, id);
        request = request with
        {
            LogFolder = $"{request.LogFolder}.{part}",
            Container = request.Container! with
            {
                Network = new ContainerNetwork(network, ["web", "db"], ["worker"], ports ?? [])
                {
                    Range = isFixed ? Range : "",
                    Addresses = isFixed ? new Dictionary<string, string> { [part] = Address } : [],
                },
            },
        };
        await _lab.StartAsync(request);
        return request;
    }

    /// <summary>Connects to a server from the node and returns its response.</summary>
    private string QueryFromNode(string host, int port) =>
        Engine.RunInNamespace(Busybox, "timeout", "5", Busybox, "nc", host, $"{port}");

    /// <summary>Connects to a server from a container and returns its response.</summary>
    private async Task<string> QueryFromContainer(StartRequest request, string host, int port = 80)
    {
        var response = "";
        await DriverLab.Until($"{host} answers {request.Instance}", async () =>
            (response = await Output(request, $"nc -w 2 {host} {port}")).Length > 0
        );
        return response;
    }

    private async Task<string> Output(StartRequest request, string script)
    {
        var path = Path.Combine(_lab.Folder, "said");
        await File.WriteAllTextAsync(path, "");
        _ = await _lab.Driver.RunAsync(
            new CommandRequest(["sh", "-c", script], new Dictionary<string, string>(), "/", null, 10_000, path, NullDevice.Path)
            {
                Inside = (request.Instance, request.Run),
            },
            CancellationToken.None
        );
        return (await File.ReadAllTextAsync(path)).Trim();
    }
}

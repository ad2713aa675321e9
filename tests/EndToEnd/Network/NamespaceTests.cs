using EndToEnd.Components;
using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Network;

/// <summary>One compose file in production and in staging, on two nodes that each have an engine.</summary>
[Trait("Length", "Long")]
public sealed class NamespaceTests(ITestOutputHelper output) : NetworkTest(output, nodes: 2)
{
    private const string Production = "default";
    private const string Staging = "staging";

    private const string Shop = """
        name: shop
        x-pryvd:
          routes: { shop.example.com: web }
          home: move
        services:
          web:
            x-pryvd: { nodes: 2 }
            image: localhost/programs:1
            command: [redis-server, --save, "", --protected-mode, "no", --port, "8000"]
            ports: ["8000:8000"]
            environment: { DB_PASSWORD: "${DB_PASSWORD}" }
          db:
            x-pryvd: { allow_from: [] }
            image: localhost/programs:1
            command: [redis-server, --dir, /data, --appendonly, "yes", --appendfsync, always, --protected-mode, "no"]
            volumes: ["data:/data"]
        volumes:
          data:
        """;

    /// <summary>The two web containers, which run on different nodes.</summary>
    private static readonly string[] Clients = ["shop/0/web", "shop.web/0/web"];

    [NetworkFact("podman", "runc", "restic", "/bin/busybox", "/usr/lib/postgresql")]
    public async Task Staging_runs_the_file_of_production_and_shares_neither_network_nor_data_with_it()
    {
        await FormAsync();
        await RunAsync(Production, "namespace", "create", Staging, "--domain", "staging.example.com", "--memory", "2GiB");
        foreach (var space in new[] { Production, Staging })
        {
            await DeployAsync(space, Shop);
            await WaitForOutputAsync("OK", () => ShellAsync(space, Clients[0], $"redis-cli -h db set owner {space}"));
        }

        Assert.Contains("shop.staging.example.com", await RunAsync(Staging, "route", "list"), StringComparison.Ordinal);
        await ExpectIsolatedAsync(Production, from: Staging);
        await ExpectIsolatedAsync(Staging, from: Production);

        await DeployAsync(Production, Shop.Replace("allow_from: []", "allow_from: [stag*]", StringComparison.Ordinal));
        foreach (var client in Clients)
        {
            await WaitForOutputAsync(Production, () => ShellAsync(Staging, client, ReadOwner("db.shop.default.internal")));
        }

        await ExpectDataSurvivesAsync();
        await ExpectOwnHostAsync();
        Assert.Equal(Production, await ShellAsync(Production, Clients[0], ReadOwner("db")));
    }

    private static string ReadOwner(string host) => $"busybox timeout 5 redis-cli -h {host} get owner";

    private async Task FormAsync()
    {
        var engines = Enumerable.Range(0, 2).Select(host => Own(ContainerEngine.New(enter: Lab.Enter(host)))).ToList();
        ProgramImage.Build(engines[0], "localhost/programs:1");
        Habitat HabitatOf(int host) =>
            Lab.HabitatOf(host) with
            {
                Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = engines[host].Socket },
            };

        await Nodes.FormAsync(HabitatOf(0));
        await RunAsync(Production, "var", "set", "pryvd.dead_timeout_ms=30000", "pryvd.hold_ms=10000");
        await Nodes.Add(habitat: HabitatOf(1)).StartAsync();
        (await Nodes[1].JoinAsync(Nodes[0], await TestCluster.TokenAsync(Nodes[0]), TestCluster.JoinTimeout)).Ok();
        await EnableAsync();
    }

    /// <summary>Every address of a namespace must answer the node, so that silence towards a container proves the isolation.</summary>
    private async Task ExpectIsolatedAsync(string space, string from)
    {
        foreach (var client in Clients)
        {
            var script = $"{ReadOwner("db")}; {ReadOwner("db.shop.internal")}; echo $DB_PASSWORD";
            await WaitForOutputAsync($"{space}\n{space}\npassword-of-{space}", () => ShellAsync(space, client, script));
        }

        var targets = new List<(int Host, string Address, int Port)>();
        foreach (var (name, port) in new[] { ("db.shop", 6379), ("web.shop", 8000), ("shop", 8000), ("0.shop", 8000) })
        {
            var lookup = $"busybox awk '$2 == \"{name}.internal\" {{ print $1; exit }}' /etc/hosts";
            targets.Add((0, await ShellAsync(space, "shop/0/db", lookup), port));
        }

        foreach (var instance in await InstancesAsync(space == Production ? "shop" : $"_{space}_shop"))
        {
            var (host, port) = (HostOf(instance.Node), instance.Ports.Values.Single());
            var addresses = (await ShellAsync(space, $"{instance.Id}/web", "echo $PRYVD_ADDRESS $(busybox hostname -i)")).Split(
                ' '
            );
            targets.AddRange([(host, AddressOf(host), port), (1 - host, addresses[0], port), (host, addresses[1], 8000)]);
        }

        Assert.Equal(2, targets.Skip(4).Where(target => target.Port == 8000).DistinctBy(target => target.Host).Count());
        foreach (var (host, address, port) in targets)
        {
            await WaitForAnswerAsync(host, address, port);
        }

        var probes = targets.Select(target =>
            $"(busybox timeout 3 redis-cli -h {target.Address} -p {target.Port} ping >/dev/null && echo {target.Address}:{target.Port}) 2>/dev/null &"
        );
        foreach (var client in Clients)
        {
            Assert.Equal("end", await ShellAsync(from, client, $"{string.Join(' ', probes)} wait; echo end"));
        }
    }

    private async Task ExpectDataSurvivesAsync()
    {
        Task ExpectAsync(string component) =>
            WaitForOutputAsync(Staging, () => ShellAsync(Staging, $"{component}/0/web", ReadOwner("db")));

        await RunAsync(Production, "backup", "setup", Nodes[0].PathOf("backups"), "--yes");
        await RunAsync(Staging, "backup", "create", "shop");
        Assert.Equal("OK", await ShellAsync(Staging, Clients[0], "redis-cli -h db flushall"));
        await RunAsync(Staging, "backup", "restore", "shop/0", "--yes");
        await ExpectAsync("shop");

        await RunAsync(Staging, "component", "clone", "shop", "copy", "--yes");
        await ExpectAsync("copy");

        await RunAsync(Production, "namespace", "update", Staging, "--expires", "1s");
        await Until.Holds(
            "the components of staging are gone",
            async () => (await Nodes[0].Components.ListComponentsAsync(new())).Components.Count == 1,
            Timeout,
            Poll
        );
        Assert.Contains("_staging_shop", await RunAsync(Production, "namespace", "show", Staging), StringComparison.Ordinal);
        await RunAsync(Production, "namespace", "create", Staging, "--domain", "staging.example.com");
        await RunAsync(Staging, "component", "rollback", "shop", "--yes");
        await ExpectAsync("shop");

        await RunAsync(Production, "namespace", "delete", Staging, "--purge", "--yes");
        Assert.DoesNotContain(Staging, await RunAsync(Production, "namespace", "list"), StringComparison.Ordinal);
    }

    private async Task ExpectOwnHostAsync()
    {
        var path = Nodes[0].PathOf("other.yaml");
        await File.WriteAllTextAsync(
            path,
            "component: other\ncommand: [sleep, '1']\ncount: 0\nports: { web: auto }\nroutes: { shop.example.com: web }"
        );
        (await Nodes[0].Cli("component", "apply", path, "--yes")).Refused(5, "shop.example.com", "project shop");
    }

    private async Task DeployAsync(string space, string yaml)
    {
        await File.WriteAllTextAsync(Nodes[0].PathOf("compose.yaml"), yaml);
        await File.WriteAllTextAsync(Nodes[0].PathOf(".env"), $"DB_PASSWORD=password-of-{space}\n");
        await RunAsync(space, "component", "apply", Nodes[0].PathOf("compose.yaml"), "--yes");
    }

    private async Task<string> RunAsync(string space, params string[] arguments)
    {
        var result = await Nodes[0].Cli([.. arguments, "--namespace", space, "--timeout", "2m"]);
        Output.WriteLine($"{result}");
        return result.Ok().Out;
    }

    private async Task<string> ShellAsync(string space, string part, string script)
    {
        var result = await PryvdProgram.RunAsync([
            "exec",
            "--socket",
            Nodes[0].Socket,
            "--namespace",
            space,
            part,
            "sh",
            "-c",
            script,
        ]);
        return (result.Out + result.Error).Trim();
    }
}

using System.Text.RegularExpressions;
using EndToEnd.Components;
using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Network;

/// <summary>A compose project on two nodes: its port on both, its files with <c>pryvd cp</c>, and its data in staging.</summary>
[Trait("Length", "Long")]
public sealed class StagingDataTests(ITestOutputHelper output) : NetworkTest(output, nodes: 2)
{
    private const int Port = 2222;

    /// <summary>The worker copies the customers at its start, which shows what it could have sent mail to.</summary>
    private const string Shop = """
        name: shop
        x-pryvd:
          home: move
          update: { healthy_for: 1s }
          constraints: [{ tag: node, is: NODES }]
        services:
          db:
            image: localhost/programs:1
            command: [redis-server, --save, "", --protected-mode, "no"]
            ports: [{ published: 2222, target: 6379, x-pryvd: { public: all_nodes } }]
            volumes: ["data:/srv/data"]
            stop_signal: SIGKILL
            restart: always
            x-pryvd:
              hooks:
                anonymize: [sh, -c, "sleep 2; test ! -e /srv/data/refuse && echo nobody >/srv/data/customers"]
                delete: [sh, -c, "busybox rm -f /srv/data/ana"]
          worker:
            image: localhost/programs:1
            command: [sh, -c, "cat /data/customers >/tmp/seen; exec sleep 10000"]
            volumes: ["data:/data"]
            scale: 2
            stop_signal: SIGKILL
            restart: always
        volumes: { data: {} }
        """;

    private string Local => Nodes[0].PathOf("local");

    [NetworkFact("podman", "runc", "restic", "/bin/busybox", "/usr/lib/postgresql")]
    public async Task The_port_the_files_and_the_data_of_a_project_are_reachable_from_elsewhere()
    {
        await FormAsync();
        await DeployAsync("default", "[n1, n2]");
        await CopyFilesAsync();
        await RunAsync("backup", "setup", Nodes[0].PathOf("backups"), "--yes");
        await RunAsync("backup", "create", "shop");
        var other = await FollowPortAsync();
        await ShellAsync("shop/db", "busybox rm -r /srv/data/up");
        await CopyOldFilesAsync("backup");
        await CopyOldFilesAsync("retired");

        await RunAsync("namespace", "create", "staging", "--domain", "staging.example.com");
        await DeployAsync("staging", other);
        await CopyDataAsync();
    }

    private async Task CopyFilesAsync()
    {
        var longName = new string('n', 150);
        var content = new byte[3 << 20];
        new Random(1).NextBytes(content);
        Directory.CreateDirectory($"{Local}/up/in ner");
        await File.WriteAllBytesAsync($"{Local}/up/in ner/{longName}", content);
        await File.WriteAllTextAsync($"{Local}/up/note", "text");
        File.CreateSymbolicLink($"{Local}/up/link", Local);

        await ShellAsync("shop/db", "busybox rm -f /bin/tar /usr/bin/tar; busybox chown 33:34 /srv/data");
        await RunAsync("cp", $"{Local}/up", "shop/db:/srv/data");
        await RunAsync("cp", $"{Local}/up/note", "shop/db:/srv/data/customers");
        await RunAsync("cp", "shop/worker:/data/up", $"{Local}/down");
        await RunAsync("cp", "shop/worker:/data/customers", Local);

        Assert.Equal(content, await File.ReadAllBytesAsync($"{Local}/down/in ner/{longName}"));
        Assert.Equal(Local, new FileInfo($"{Local}/down/link").LinkTarget);
        Assert.Equal("text", await File.ReadAllTextAsync($"{Local}/customers"));
        Assert.Contains(
            "No such file",
            (await Nodes[0].Cli("cp", "shop/db:/none", Local)).Exits(1).Error,
            StringComparison.Ordinal
        );
        (await Nodes[0].Cli("cp", $"{Local}/up", "shop/db:/none/below")).Refused(4, "has no folder /none/");
        (await Nodes[0].Cli("cp", $"{Local}/up", "shop/db:/srv/data/customers")).Refused(1, "is a file");

        Assert.Equal("33:34", await ShellAsync("shop/db", "busybox stat -c %u:%g /srv/data/up/note"));
        await ShellAsync("shop/db", "busybox chown -hR 70:71 /srv/data/up");

        // The link leads to a folder that only the node has.
        (await Nodes[0].Cli("cp", $"{Local}/customers", "shop/db:/srv/data/up/link/new")).Refused(4, "has no folder");
        await RunAsync("cp", $"{Local}/customers", "shop/worker:/tmp/note");
        Assert.Equal("text", await ShellAsync("shop/worker-2", "cat /tmp/note"));
    }

    /// <returns>The node that the project has left.</returns>
    private async Task<string> FollowPortAsync()
    {
        var first = (await InstancesAsync("shop"))[0].Node;
        await ExpectPortAsync();
        await RunAsync("component", "move", "shop", "--to", Nodes[1 - HostOf(first)].Name);
        await ExpectPortAsync();
        Assert.Contains($"*:{Port}", await RunAsync("ps"), StringComparison.Ordinal);
        return first;

        async Task ExpectPortAsync()
        {
            for (var host = 0; host < 2; host++)
            {
                await WaitForAnswerAsync(Stranger, AddressOf(host), Port);
                await WaitForAnswerAsync(host, AddressOf(host), Port);
            }
        }
    }

    private async Task CopyOldFilesAsync(string role)
    {
        var id = Regex.Match(await RunAsync("data", "list", "shop"), $@"(\w+) +shop/0 +{role}").Groups[1].Value;

        await RunAsync("cp", "shop/db:/srv/data/up", $"{Local}/{role}", "--from", id);
        await RunAsync("cp", "shop/worker:/data/up/note", $"{Local}/{role}.txt", "--from", id);

        await RunAsync("cp", "shop/db:/srv/data/up", $"shop/db:/tmp/{role}", "--from", id);
        await RunAsync("cp", "shop/db:/srv/data/up/note", $"shop/db:/tmp/{role}.txt", "--from", id);
        Assert.Equal(
            "70:71\n70:71\n70:71\ntext",
            await ShellAsync("shop/db", $"cd /tmp; busybox stat -c %u:%g {role} {role}/note {role}.txt; cat {role}.txt")
        );
        Assert.Equal(3 << 20, new DirectoryInfo($"{Local}/{role}/in ner").GetFiles().Single().Length);
        Assert.Equal("text", await File.ReadAllTextAsync($"{Local}/{role}.txt"));
        (await Nodes[0].Cli("cp", "shop/db:/srv/data/none", Local, "--from", id, "--timeout", "2m")).Refused(4, "volumes");
        (await Nodes[0].Cli("cp", "shop/db:/srv/data/up/link/customers", Local, "--from", id, "--timeout", "2m")).Exits(4);
    }

    private async Task CopyDataAsync()
    {
        await RunAsync("user", "add", "ana", "--component", "shop");
        await ShellAsync("shop/db", "cd /srv/data; echo ana >customers; echo 1 >ana; echo tea >orders; echo 1 >refuse");
        await ShellAsync("_staging_shop/db", "echo own >/srv/data/orders");
        string[] copy = ["data", "copy", "shop", "--to", "staging", "--yes"];

        (await Nodes[0].Cli([.. copy, "--timeout", "2m"])).Refused(1, "has its previous data again", "hook anonymize exited");
        await WaitForOutputAsync("own", () => ExecAsync("_staging_shop/worker", "cat /data/orders"));
        var refused = Regex.Match(await RunAsync("data", "list", "_staging_shop"), @"(\w+) +\S+ +retired").Groups[1].Value;
        (await Nodes[0].Cli("cp", "_staging_shop/db:/srv/data/customers", Local, "--from", refused)).Refused(5, "anonymize");

        await ShellAsync("shop/db", "busybox rm /srv/data/refuse");
        await RunAsync("backup", "create", "shop");
        await RunAsync(copy);
        Assert.Equal("nobody\ntea\n1", await ShellAsync("_staging_shop/worker", "cat /tmp/seen /data/orders /data/ana"));
        Assert.Equal("ana", await ShellAsync("shop/db", "cat /srv/data/customers"));
        Assert.Contains("component/_staging_shop from component/shop", await RunAsync("audit"), StringComparison.Ordinal);

        var report = await RunAsync("user", "erase", "ana", "--component", "shop", "--yes");
        Assert.Contains("the data that was copied to _staging_shop/0", report, StringComparison.Ordinal);

        // The backup is from before the erasure.
        await RunAsync([.. copy, "--at", $"{DateTime.UtcNow:s}Z"]);
        Assert.Equal("customers\norders", await ShellAsync("_staging_shop/worker", "busybox ls /data"));

        await RunAsync("component", "stop", "_staging_shop", "--yes");
        var outside = await Nodes[0].Cli("cp", $"{Local}/customers", "_staging_shop/db:/tmp", "--timeout", "2m");
        Assert.Contains("would not be in a volume", outside.Exits(1).Error, StringComparison.Ordinal);
        await RunAsync("cp", $"{Local}/customers", "_staging_shop/db:/srv/data");
        await RunAsync(copy);
        (await Nodes[0].Cli("cp", "_staging_shop/db:/srv/data/customers", Local)).Refused(5, "anonymize");
    }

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
        await RunAsync("var", "set", "pryvd.dead_timeout_ms=30000", "pryvd.hold_ms=10000");
        await Nodes.Add(habitat: HabitatOf(1)).StartAsync();
        (await Nodes[1].JoinAsync(Nodes[0], await TestCluster.TokenAsync(Nodes[0]), TestCluster.JoinTimeout)).Ok();
        await EnableAsync();
    }

    private async Task DeployAsync(string space, string nodes)
    {
        await File.WriteAllTextAsync(Nodes[0].PathOf("compose.yaml"), Shop.Replace("NODES", nodes, StringComparison.Ordinal));
        await RunAsync("up", Nodes[0].PathOf("compose.yaml"), "--namespace", space, "--yes");
    }

    private async Task<string> RunAsync(params string[] arguments)
    {
        var result = await Nodes[0].Cli([.. arguments, "--timeout", "2m"]);
        Output.WriteLine($"{result}");
        return result.Ok().Out;
    }

    private async Task<string> ShellAsync(string service, string script) => (await ExecAsync(service, script)).Trim();
}

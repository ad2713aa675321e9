using System.Text.RegularExpressions;
using EndToEnd.Components;
using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Network;

/// <summary>Users, logs, tags, metrics and variables of a compose project in a namespace. It runs in paris; the leader is in geneva.</summary>
[Trait("Length", "Long")]
public sealed class NamespaceFeatureTests(ITestOutputHelper output) : NetworkTest(output, nodes: 2)
{
    private const int StatsdServerPort = 9125;

    /// <summary>The programs put the marker together, so that the file itself does not contain it.</summary>
    private const string Marker = "private-of-";

    private const string Shop = """
        name: shop
        x-pryvd:
          count: 2
          stays_in: datacenter
          constraints: [{ tag: disk, is: ssd }]
        services:
          web:
            image: localhost/programs:1
            command: [sh, -c, "echo web-is-up; i=0; while sleep 0.2; do i=$$((i+1)); echo line-$$i; done"]
            environment: { GREETING: "${GREETING:?}" }
            stop_grace_period: 1s
          db:
            image: localhost/programs:1
            command: [sh, -c, "printf 'private-%s-service\\n' of; while sleep 1; do :; done"]
            volumes: ["data:/data"]
            stop_grace_period: 1s
            healthcheck:
              test: [CMD, sh, -c, "[ ! -e /data/sick ] || { printf 'private-%s-check\\n' of; exit 1; }"]
              interval: 1s
              retries: 1
            x-pryvd:
              hooks:
                freeze: [sh, -c, "[ ! -e /data/refuse ] || { printf 'private-%s-hook\\n' of; exit 1; }"]
                thaw: [sh, -c, ":"]
                export: [sh, -c, 'cat "/data/$PRYVD_USER"']
                import: [sh, -c, 'cat > "/data/$PRYVD_USER"']
                delete: [sh, -c, 'busybox rm -f "/data/$PRYVD_USER"']
        volumes:
          data:
        """;

    private Harness.Node Geneva => Nodes[0];

    private Harness.Node Paris => Nodes[1];

    private string CollectorImage => Geneva.PathOf("collected.img");

    private string CollectorFolder => Path.Combine(Geneva.DataDir, "collected");

    private string Homes => Path.Combine(Paris.DataDir, "homes");

    [NetworkFact("podman", "runc", "bash", "curl", "promtool", "mkfs.ext4", "/bin/busybox", "/usr/lib/postgresql")]
    public async Task Users_logs_tags_metrics_and_variables_work_until_a_purge_removes_them()
    {
        await FormAsync();
        await DeployAsync("hello");
        await ExpectPluginTagsAsync();
        await ExpectMetricsAsync();
        await ExpectOutputStaysAsync();
        await ExpectFileNamesAreEscapedAsync();
        await ExpectNoUserIsStrandedAsync();
        await ExpectLogsSurvivePowerCutAsync();
        await ExpectFullDiskLowersScoreAsync();

        await RunAsync("namespace", "delete", "team", "--purge", "--yes");
        await Until.Holds(
            "the project is gone",
            async () => (await Geneva.Components.ListComponentsAsync(new())).Components.Count == 0,
            Timeout,
            Poll
        );
        var plan = await DeployAsync("again");
        Assert.DoesNotContain("continues with that data", plan, StringComparison.Ordinal);
        Assert.DoesNotContain("@example.com", await UserAsync("list"), StringComparison.Ordinal);
    }

    private async Task FormAsync()
    {
        var engines = Enumerable.Range(0, 2).Select(host => Own(ContainerEngine.New(enter: Lab.Enter(host)))).ToList();
        ProgramImage.Build(engines[1], "localhost/programs:1");
        Habitat HabitatOf(int host, string datacenter) =>
            Lab.HabitatOf(host) with
            {
                Environment = new Dictionary<string, string>
                {
                    ["PRYVD_CONTAINER_ENGINE"] = engines[host].Socket,
                    ["PRYVD_DATACENTER"] = datacenter,
                    ["PRYVD_STATSD_FORWARD"] = $"127.0.0.1:{StatsdServerPort}",
                    ["PRYVD_TAG_PLUGINS"] = "/run/tags.d",
                },
            };

        Lab.Run(
            1,
            "sh",
            "-c",
            @"mkdir -m 755 /run/tags.d; printf '#!/bin/sh\necho disk=ssd\n' > /run/tags.d/disk; chmod 755 /run/tags.d/disk"
        );
        await Nodes.FormAsync(HabitatOf(0, "geneva"));
        (await Geneva.Cli("var", "set", "pryvd.dead_timeout_ms=30000", "pryvd.hold_ms=10000")).Ok();
        Nodes.Add(habitat: HabitatOf(1, "paris"));

        // Each host of the lab has a mount namespace of its own.
        Lab.Run(0, "mkfs.ext4", "-q", CollectorImage, "64M");
        Lab.Run(0, "mount", "--mkdir", "-o", "loop", CollectorImage, CollectorFolder);
        Lab.Run(1, "mount", "--mkdir=0711", "-t", "tmpfs", "-o", "size=2g,mode=0711", "homes", Homes);
        await Paris.StartAsync();
        (await Paris.JoinAsync(Geneva, await TestCluster.TokenAsync(Geneva), TestCluster.JoinTimeout)).Ok();
        await EnableAsync();
        foreach (var node in Nodes.Nodes)
        {
            (await Geneva.Cli("node", "tag", node.Name, "duty.logs=yes")).Ok();
        }
    }

    private async Task<string> DeployAsync(string greeting)
    {
        (await Paris.Cli("namespace", "create", "team")).Ok();
        await File.WriteAllTextAsync(Paris.PathOf("web.yml"), $"GREETING: {greeting}\na: 1\nb: 2\n");
        await RunAsync("var", "import", Paris.PathOf("web.yml"), "--scope", "namespace/team");
        await RunAsync("var", "delete", "a", "b");
        await File.WriteAllTextAsync(Paris.PathOf("compose.yaml"), Shop);
        var plan = await RunAsync("component", "apply", Paris.PathOf("compose.yaml"), "--yes");
        Assert.DoesNotContain("has no value", plan, StringComparison.Ordinal);
        Assert.Equal(greeting, await ShellAsync("shop/0/web", "echo $GREETING"));
        return plan;
    }

    private async Task ExpectPluginTagsAsync()
    {
        await WaitForTextAsync("disk=ssd", async () => (await Geneva.Cli("node", "show", Paris.Name)).Out);
        foreach (var name in new[] { "ana", "bob", "eve" })
        {
            await UserAsync("add", $"{name}@example.com", "--tag", "disk=ssd");
            await UserAsync("show", $"{name}@example.com");
        }

        var roll = (await Geneva.Cli("node", "roll", "--tag", "disk=ssd", "--run", "true", "--yes")).Ok();
        Assert.Contains($"updated {Paris.Name}", roll.Out + roll.Error, StringComparison.Ordinal);
    }

    private async Task ExpectMetricsAsync()
    {
        const string server = """
            import signal, socket, sys
            server = socket.socket(type=socket.SOCK_DGRAM)
            server.bind(('127.0.0.1', int(sys.argv[1])))
            signal.alarm(60)
            print('ready', flush=True)
            while b'_team_shop.0.orders:3|c' not in server.recv(2000): pass
            print('received')
            """;
        using var listening = Lab.Start(1, "/usr/bin/python3", "-c", server, $"{StatsdServerPort}");
        Assert.Equal("ready", await listening.StandardOutput.ReadLineAsync());

        await ShellAsync("shop/0/web", "bash -c 'echo \"orders:3|c\" > /dev/udp/$PRYVD_STATSD_HOST/$PRYVD_STATSD_PORT'");

        await WaitForTextAsync("orders_total{", () =>
            Task.FromResult(Lab.Run(1, "curl", "-s", "--unix-socket", Paris.Socket, "http://localhost/metrics"))
        );
        Assert.Equal("received", await listening.StandardOutput.ReadLineAsync());

        // promtool exits with 3 for advice on names, which are the service's choice.
        await ShellAsync("shop/0/web", "bash -c 'echo \"checkout:12|ms\" > /dev/udp/$PRYVD_STATSD_HOST/$PRYVD_STATSD_PORT'");
        var scrape = $"curl -s --unix-socket {Paris.Socket} http://localhost/metrics";
        await WaitForTextAsync("checkout", () => Task.FromResult(Lab.Run(1, "sh", "-c", scrape)));
        Lab.Run(1, "sh", "-c", $"{scrape} | promtool check metrics; test $? != 1");
    }

    private async Task ExpectOutputStaysAsync()
    {
        Task<string> WithheldAsync() => TryAsync(Geneva, "logs", "shop/0/checks.hooks");

        await ShellAsync("shop/0/db", "echo > /data/sick");
        await WaitForTextAsync("checks.hooks' shows its output", () => TryAsync(Geneva, "component", "show", "shop"));
        await WaitForTextAsync($"{Marker}check", WithheldAsync);
        await ShellAsync("shop/0/db", "busybox rm /data/sick; echo > /data/refuse; echo diary > /data/joe");
        await Until.Holds(
            "both instances are healthy",
            async () => (await InstancesAsync("_team_shop")).All(item => item.State == "healthy"),
            Timeout,
            Poll
        );

        await UserAsync("add", "joe", "--to", "shop/0");
        Assert.Contains(
            "checks.hooks' shows its output",
            await TryAsync(Geneva, "user", "move", "joe", "--component", "shop", "--to", "shop/1"),
            StringComparison.Ordinal
        );
        await WaitForTextAsync($"{Marker}hook", WithheldAsync);
        await ShellAsync("shop/0/db", "busybox rm /data/refuse");

        await WaitForTextAsync($"{Marker}hook", () => TryAsync(Paris, "logs", "--search", "shop"));
        var found = await RunAsync("logs", "--search", "shop/db");
        Assert.Contains($"{Marker}service", found, StringComparison.Ordinal);
        Assert.DoesNotContain("web-is-up", found, StringComparison.Ordinal);

        Assert.NotEmpty(Lab.TryRun(1, "grep", "-rlaF", Marker, Paris.DataDir).Text);
        Assert.Equal((1, ""), Lab.TryRun(0, "grep", "-rlasF", Marker, Geneva.DataDir));
    }

    private async Task ExpectFileNamesAreEscapedAsync()
    {
        await ShellAsync("shop/0/db", "busybox mkdir /data/pipes; busybox mkfifo \"/data/pipes/$(printf 'a\\033[2Jb')\"");

        var text = await TryAsync(Paris, "cp", "shop/0/db:/data/pipes", Paris.PathOf("download"));

        Assert.Contains("[2Jb", text, StringComparison.Ordinal);
        Assert.DoesNotContain('\u001b', text);
        await ShellAsync("shop/0/db", "busybox rm -r /data/pipes");
    }

    /// <summary>A copy of a mounted image lacks what the kernel has not written yet, as a disk does after a power cut.</summary>
    private async Task ExpectLogsSurvivePowerCutAsync()
    {
        async Task<HashSet<string>> LinesAsync() =>
            [
                .. Regex
                    .Matches(await TryAsync(Geneva, "logs", "--search", "shop/0/web", "--tail", "0"), @"line-\d+")
                    .Select(match => match.Value),
            ];

        (await Geneva.Cli("var", "set", "pryvd.logs.send_to=geneva")).Ok();
        (await Geneva.Cli("node", "tag", Paris.Name, "duty.logs=no")).Ok();
        HashSet<string> collected = [];
        await Until.Holds("lines arrive in geneva", async () => (collected = await LinesAsync()).Count > 40, Timeout, Poll);

        Geneva.Kill();
        Lab.Run(0, "cp", CollectorImage, $"{CollectorImage}.cut");
        Lab.Run(0, "umount", CollectorFolder);
        Lab.Run(0, "mount", "-o", "loop", $"{CollectorImage}.cut", CollectorFolder);
        await Geneva.StartAsync();

        await Until.Holds("geneva has all lines again", async () => collected.IsSubsetOf(await LinesAsync()), Timeout, Poll);
    }

    private async Task ExpectFullDiskLowersScoreAsync()
    {
        var usedKb = Lab.Run(1, "df", "--output=used", Homes).Split('\n')[^1].Trim();
        Lab.Run(1, "mount", "-o", $"remount,size={usedKb}k", Homes);
        await WaitForTextAsync("its score is 0 of 100", async () => (await Geneva.Cli("user", "plan")).Out);
        Lab.Run(1, "mount", "-o", "remount,size=2g", Homes);
    }

    private async Task ExpectNoUserIsStrandedAsync()
    {
        foreach (var name in new[] { "ana", "bob", "eve" })
        {
            await UserAsync("remove", $"{name}@example.com");
        }

        foreach (var name in new[] { "kim", "lee" })
        {
            await UserAsync("add", $"{name}@example.com", "--to", "shop/1");
            await ShellAsync("shop/1/db", $"echo diary of {name} > /data/{name}@example.com");
        }

        Assert.Contains("has 2 users", await RunAsync("component", "scale", "shop=1", "--yes"), StringComparison.Ordinal);
        await WaitForTextAsync("users_without_instance", async () => (await Geneva.CliJson("status")).Out);
        await UserAsync("erase", "lee@example.com", "--yes");
        await UserAsync("move", "kim@example.com");
        Assert.Equal("diary of kim", await ShellAsync("shop/0/db", "cat /data/kim@example.com"));
        Assert.DoesNotContain("users_without_instance", (await Paris.CliJson("status")).Out, StringComparison.Ordinal);

        await RunAsync("component", "scale", "shop=2", "--yes");
        await UserAsync("move", "joe", "--to", "shop/1");
        await RunAsync("component", "scale", "shop=1", "--move-users", "--yes");
        Assert.Equal("diary", await ShellAsync("shop/0/db", "cat /data/joe"));
    }

    private async Task WaitForTextAsync(string expected, Func<Task<string>> read)
    {
        var last = "";
        try
        {
            await Until.Holds(
                $"'{expected}' is shown",
                async () => (last = await read()).Contains(expected, StringComparison.Ordinal),
                Timeout,
                Poll
            );
        }
        finally
        {
            Output.WriteLine($"expected '{expected}' in: {last[..Math.Min(last.Length, 2_000)]}");
        }
    }

    private static async Task<string> TryAsync(Harness.Node node, params string[] arguments)
    {
        var result = await node.Cli([.. arguments, "--namespace", "team", "--timeout", "2m"]);
        return result.Out + result.Error;
    }

    private async Task<string> RunAsync(params string[] arguments)
    {
        var result = await Paris.Cli([.. arguments, "--namespace", "team", "--timeout", "2m"]);
        Output.WriteLine($"{result}");
        return result.Ok().Out + result.Error;
    }

    private Task<string> UserAsync(params string[] arguments) => RunAsync(["user", .. arguments, "--component", "shop"]);

    private async Task<string> ShellAsync(string part, string script)
    {
        var result = await PryvdProgram.RunAsync([
            "exec",
            "--socket",
            Paris.Socket,
            "--namespace",
            "team",
            part,
            "sh",
            "-c",
            script,
        ]);
        return result.Ok().Out.Trim();
    }
}

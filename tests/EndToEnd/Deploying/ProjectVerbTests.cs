using System.Text.RegularExpressions;
using EndToEnd.Components;
using EndToEnd.Harness;
using EndToEnd.Network;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Deploying;

/// <summary>Runs every verb that names a component or its data on a compose project whose web service has 'nodes'.</summary>
public sealed class ProjectVerbTests(ITestOutputHelper output) : NetworkTest(output, nodes: 2)
{
    private const string Compose = """
        name: shop
        x-pryvd:
          routes: { shop.example: web }
          standby: 1m
          update: { healthy_for: 1s }
        services:
          web:
            image: localhost/programs:1
            command: [sh, -c, "echo web VERSION; exec httpd -f -p 8000"]
            ports: ["8000:8000"]
            environment: { DB_PASSWORD: s3cret-of-the-shop }
            stop_signal: SIGKILL
            restart: always
            x-pryvd: { nodes: 2 }
          db:
            image: localhost/programs:1
            command: [sleep, "10000"]
            volumes: ["data:/data"]
            stop_signal: SIGKILL
            restart: always
        volumes: { data: {} }
        """;

    /// <summary>
    /// Each row has a command, its exit code and a pattern for its output. A named group of a pattern can be used by later
    /// commands as {name}. A command that starts with "until" is repeated until its result is right.
    /// </summary>
    private static readonly (string Command, int ExitCode, string Pattern)[] Table =
    [
        ("component import {v1}", 0, "nodes: 2"),
        ("component plan {v1}", 1, "shop/0"),
        ("component apply {v1} --yes", 0, "all services are healthy"),
        ("component plan {v1}", 0, "shop"),
        ("component list", 0, @"shop .* 2/2"),
        ("ps", 0, @"shop/web +healthy +2/2 +n\d,n\d +https://"),
        ("component show shop", 0, @"shop/0 +(?<home>n\d)"),
        ("component show shop.web/0", 0, @"shop.web/0 +(?<other>n\d)"),
        ("component explain shop.web/0", 0, "healthy"),
        ("component render shop.web/0", 0, "DB_PASSWORD"),
        ("component export shop", 0, "nodes: 2"),
        ("node show {other}", 0, "shop.web/0"),
        ("route list", 0, "shop.web/0"),
        ("top", 0, "2 of 2 healthy"),
        ("logs shop", 0, "shop.web/0/web +web v1"),
        ("logs shop/web", 0, "shop.web/0/web +web v1"),
        ("until logs shop --search", 0, "shop.web/0/web .*web v1"),
        ("exec shop/web -- env", 0, "s3cret-of-the-shop"),
        ("exec shop.web/0 -- env", 0, "s3cret-of-the-shop"),
        ("exec shop/db -- busybox touch /data/orders", 0, ""),
        ("backup setup {backups}", 0, "Backups are stored"),
        ("backup create shop", 0, "done"),
        ("backup list shop", 0, @"(?<backup>[0-9a-f]{8}) +shop/0"),
        ("backup verify shop/0", 0, "is complete"),
        ("exec shop/db -- busybox rm /data/orders", 0, ""),
        ("component clone shop before --at {now}", 0, "done"),
        ("exec before/db -- busybox ls /data", 0, "orders"),
        ("component delete before --purge --yes", 0, "with all its data"),
        ("component restore shop --at {now} --yes", 0, @"restore --from (?<replaced>\w+)' undoes"),
        ("exec shop/db -- busybox ls /data", 0, "orders"),
        ("data restore {replaced} --yes", 0, "done"),
        ("exec shop/db -- busybox ls /data/orders", 1, "No such file"),
        ("backup restore shop/0 --from {backup} --yes", 0, "done"),
        ("backup restore --lost --yes", 0, "No project has lost its data"),
        ("data list shop", 0, @"(?<retired>\w+) +shop/0 +retired"),
        ("data copy shop --to staging --yes", 4, "pryvd up --namespace staging"),
        ("data lost shop", 4, "at a failover"),
        ("data delete {retired} --yes", 0, "Deleted"),
        ("backup forget shop --from {backup} --yes", 0, "1 backup deleted"),
        ("backup prune --yes", 2, "--place"),
        ("component apply {v2} --rehearse --yes", 0, "done"),
        ("up {v2} --yes", 0, "(?s)~ service web.*all services are healthy"),
        ("logs shop.web/0", 0, "web v2"),
        ("data pull data --to {pulled} -f {v2}", 0, ""),
        ("data push data --from {pulled} -f {v2} --yes", 0, ""),
        ("exec shop/db -- busybox ls /data", 0, "orders"),
        ("component history shop", 0, "component apply"),
        ("component diff shop", 0, "web v2"),
        ("component pause shop", 0, "paused"),
        ("component resume shop", 0, "shop"),
        ("component promote shop", 5, "shop"),
        ("component rollback shop --yes", 0, "all instances are healthy"),
        ("component restart shop/web", 0, "(?s)shop/0/web has restarted.*shop.web/0/web has restarted"),
        ("component restart shop --yes", 0, "2 of 2 instances"),
        ("component scale shop/web=1", 0, "all are healthy"),
        ("component scale shop=2 --yes", 1, "several instances"),
        ("component trigger shop", 1, "has no schedule"),
        ("component switchover shop/0", 5, "replicas"),
        ("component failover shop/0 --yes", 1, "pryvd move"),
        ("component adopt shop/0 --from {backups}", 5, "shop/0"),
        ("component forget-data shop/0 --yes", 5, "shop/0"),
        ("component take-over {v1} --yes", 1, "container"),
        ("component move shop/0 --to {other}", 0, "done"),
        ("node drain {home} --yes", 0, ""),
        ("node restore {home}", 0, ""),
        ("component stop shop --yes", 0, "shop.web/0"),
        ("component start shop", 0, "shop"),
        ("until component list", 0, "shop .* 2/2"),
        ("component delete shop --yes", 0, "deleted"),
        ("component rollback shop --yes", 0, "all instances are healthy"),
        ("exec shop/db -- busybox ls /data", 0, "orders"),
        ("var get DB_PASSWORD --scope component/shop", 0, ""),
        ("component delete shop --purge --yes", 0, "with all its data"),
        ("var get DB_PASSWORD --scope component/shop", 4, "no variable"),
    ];

    private readonly Dictionary<string, string> _values = [];

    [NetworkFact("podman", "runc", "restic", "/bin/busybox", "/usr/lib/postgresql")]
    public async Task Every_verb_works_on_a_project_with_nodes()
    {
        await RequireAllVerbsAsync();
        await SetUpAsync();
        var failures = new List<string>();
        foreach (var (command, exitCode, pattern) in Table)
        {
            if (command.Split(' ', 2) is ["until", var repeated])
            {
                await Until.Holds(command, () => RunAsync(repeated, exitCode, pattern), Timeout, TimeSpan.FromSeconds(2));
            }
            else if (!await RunAsync(command, exitCode, pattern))
            {
                failures.Add(command);
            }
        }

        Assert.True(failures.Count == 0, $"Wrong results of:\n{string.Join('\n', failures)}");
    }

    private static async Task RequireAllVerbsAsync()
    {
        foreach (var noun in new[] { "component", "data", "backup" })
        {
            var help = (await PryvdProgram.RunAsync([noun, "--help"])).Ok().Out.Split("Commands:")[1].Split("\n\n")[0];
            var verbs = Regex.Matches(help, @"(?m)^  ([a-z-]+)").Select(match => $"{noun} {match.Groups[1]}").ToList();
            Assert.NotEmpty(verbs);
            Assert.Empty(verbs.Except(Table.Select(row => string.Join(' ', row.Command.Split(' ').Take(2)))));
        }
    }

    private async Task SetUpAsync()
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
        (await Nodes[0].Cli("node", "tag", "n1", "duty.logs=yes")).Ok();
        (await Nodes[0].Cli("var", "set", "pryvd.hold_ms=10000")).Ok();
        _values["pulled"] = Nodes[0].PathOf("pulled");
        _values["backups"] = Nodes[0].PathOf("backups");
        foreach (var version in new[] { "v1", "v2" })
        {
            _values[version] = Nodes[0].PathOf($"{version}.yaml");
            await File.WriteAllTextAsync(_values[version], Compose.Replace("VERSION", version, StringComparison.Ordinal));
        }
    }

    private async Task<bool> RunAsync(string command, int exitCode, string pattern)
    {
        _values["now"] = $"{DateTime.UtcNow:s}Z";
        var words = command.Split(' ').Select(word => word.StartsWith('{') ? _values.GetValueOrDefault(word[1..^1], word) : word);
        var environment = new Dictionary<string, string> { ["PRYVD_SOCKET"] = Nodes[0].Socket, ["PRYVD_TIMEOUT"] = "2m" };
        var result = await PryvdProgram.RunAsync([.. words], environment: environment);
        Output.WriteLine($"{_values["now"]} {result}");
        var match = Regex.Match(result.Out + result.Error, pattern);
        foreach (var group in match.Groups.Values)
        {
            _values[group.Name] = group.Value;
        }

        return result.ExitCode == exitCode && match.Success;
    }
}

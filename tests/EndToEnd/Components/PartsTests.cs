using System.Diagnostics;
using System.Net.Sockets;
using System.Text.Json;
using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>R1, S1: a compose project with a web server, a worker, a real PostgreSQL and a real Redis becomes one instance, which moves while a client writes.</summary>
public sealed class PartsTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Project = """
        services:
          web:
            image: localhost/programs:1
            command: httpd -f -p 80 -h /www
            ports: ["80"]
            volumes:
              - ./add:/www/cgi-bin/add:ro
              - files:/files
            depends_on:
              tables: { condition: service_completed_successfully }
              cache: { condition: service_healthy }
            stop_grace_period: 100ms
            restart: always
          worker:
            image: localhost/programs:1
            command: sh -c 'while :; do redis-cli -h cache blpop jobs 1 | tail -n 1 >> /done/list; done'
            volumes: ["files:/done"]
            depends_on:
              cache: { condition: service_healthy }
            stop_grace_period: 100ms
            restart: always
          tables:
            image: localhost/programs:1
            command: psql -h db -U core -c "create table if not exists notes (number int)" postgres
            depends_on:
              db: { condition: service_healthy }
          db:
            image: localhost/programs:1
            user: core
            command:
              - sh
              - -c
              - |
                [ -s /db/PG_VERSION ] || { initdb -D /db -A trust -U core --no-locale -E UTF8 && echo 'host all all all trust' >> /db/pg_hba.conf; }
                exec postgres -D /db -h '*' -k /tmp
            volumes: ["db:/db"]
            stop_signal: SIGINT
            healthcheck: { test: [CMD, pg_isready, -h, localhost, -U, core, -d, postgres], interval: 10s }
            restart: always
          cache:
            image: localhost/programs:1
            command: redis-server --appendonly yes --dir /cache --protected-mode no
            volumes: ["cache:/cache"]
            healthcheck: { test: [CMD, redis-cli, ping], interval: 10s }
            restart: always
        volumes: { files: {}, db: {}, cache: {} }
        """;

    private const string Script = """
        #!/bin/sh
        psql -h db -U core -qc "insert into notes values ($QUERY_STRING)" postgres && redis-cli -h cache rpush jobs "$QUERY_STRING" >/dev/null || exit 1
        printf 'Content-Type: text/plain\r\n\r\nok'
        """;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    [ContainerFact]
    [Trait("requirement", "R1")]
    [Trait("requirement", "S1")]
    public async Task S1_a_web_server_its_database_cache_and_worker_move_as_one_while_a_client_writes()
    {
        var podman = Own(ContainerEngine.New());
        ProgramImage.Build(podman, "localhost/programs:1");
        var engine = new Habitat { Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = podman.Socket } };
        await Nodes.FormAsync(engine, engine, engine);
        foreach (var name in (string[])["one", "two"])
        {
            await ImportAndApplyAsync(name);
        }

        var (source, address) = await LocateAsync("one");
        // All nodes share this machine and one engine, so the two projects always run side by side.
        using var http = new HttpClient { Timeout = TimeSpan.FromSeconds(3) };
        await WriteAsync(http, (await LocateAsync("two")).Address, 1);
        using var stop = new CancellationTokenSource();
        var (written, longestGap) = (new List<int>(), TimeSpan.Zero);
        var writing = Task.Run(async () =>
        {
            for (var (number, last) = (0, Stopwatch.GetTimestamp()); !stop.IsCancellationRequested; number++)
            {
                if (await TryWriteAsync(http, address, number))
                {
                    written.Add(number);
                    longestGap = Stopwatch.GetElapsedTime(last) > longestGap ? Stopwatch.GetElapsedTime(last) : longestGap;
                    last = Stopwatch.GetTimestamp();
                }
                else
                {
                    address = (await LocateAsync("one")).Address;
                }
            }
        });
        var target = Nodes.Nodes.First(node => node.Name != source).Name;
        (await Nodes[0].Cli("component", "move", "one/0", "--to", target, "--timeout", "40s")).Ok();
        var atMove = written.Count;
        await Until.Holds("writes go on after the move", () => Task.FromResult(written.Count > atMove + 5), Timeout);
        await stop.CancelAsync();
        await writing;

        Assert.Equal(target, (await LocateAsync("one")).Node);
        var home = Path.Combine(Nodes.Nodes.Single(node => node.Name == target).DataDir, "homes/one/0");
        await Until.Holds(
            "the worker has done all",
            async () =>
                written
                    .Select(number => $"{number}")
                    .All((await File.ReadAllLinesAsync(Path.Combine(home, "files/list"))).Contains),
            Timeout
        );
        var stored = Query(podman, "one", "select number from notes");
        Assert.All(written, number => Assert.Contains($"{number}", stored));
        Assert.Equal(["1"], Query(podman, "two", "select number from notes"));
        Measured($"{written.Count} writes, and none for at most", longestGap);
    }

    /// <summary>Imports and applies the compose project from its folder, as a user would.</summary>
    private async Task ImportAndApplyAsync(string name)
    {
        var folder = Directory.CreateDirectory(Nodes[0].PathOf(name)).FullName;
        await File.WriteAllTextAsync($"{folder}/compose.yaml", Project);
        await File.WriteAllTextAsync($"{folder}/add", Script);
        File.SetUnixFileMode($"{folder}/add", (UnixFileMode)0b111_101_101);

        // An import note would start with its position in the file. There must be none, because the whole project is supported as
        // written.
        var imported = (
            await PryvdProgram.RunAsync(["component", "import", "compose.yaml"], commandPrefix: ["env", "-C", folder])
        ).Ok();
        Assert.DoesNotContain("compose.yaml:", imported.Error, StringComparison.Ordinal);
        await File.WriteAllTextAsync($"{folder}/{name}.yaml", imported.Out);
        (await Nodes[0].Cli("component", "apply", $"{folder}/{name}.yaml", "--yes", "--timeout", "40s")).Ok();
    }

    private static string[] Query(ContainerEngine podman, string component, string query)
    {
        var container = podman
            .Run("ps", "--format", "{{.Names}}")
            .Split('\n')
            .Single(name => name.EndsWith($"-{component}-0-db", StringComparison.Ordinal));
        return podman.Run("exec", container, "psql", "-h", "localhost", "-U", "core", "-Atc", query, "postgres").Split('\n');
    }

    private async Task<(string Node, string Address)> LocateAsync(string component)
    {
        JsonElement instance = default;
        await Until.Holds(
            $"{component}/0 is healthy",
            async () =>
            {
                instance = (await Nodes[0].CliJson("component", "show", component))
                    .Ok()
                    .Json.GetProperty("component")
                    .GetProperty("instances")[0];
                return instance.GetProperty("state").GetString() == "healthy";
            },
            Timeout
        );
        return (
            instance.GetProperty("node").GetString()!,
            $"http://{instance.GetProperty("address").GetString()}:{instance.GetProperty("ports").GetProperty("web").GetInt32()}"
        );
    }

    private static async Task WriteAsync(HttpClient http, string address, int number) =>
        await Until.Holds("a write is taken", () => TryWriteAsync(http, address, number), Timeout);

    private static async Task<bool> TryWriteAsync(HttpClient http, string address, int number)
    {
        try
        {
            return await http.GetStringAsync($"{address}/cgi-bin/add?{number}") == "ok";
        }
        catch (Exception failure) when (failure is HttpRequestException or SocketException or TaskCanceledException)
        {
            return false;
        }
    }
}

using EndToEnd.Harness;
using Pryv.V1;
using Pryvd.Tests.House;
using Xunit.Abstractions;

namespace EndToEnd.Network;

/// <summary>Real clients with connection pools, on a fourth node, while their databases move and fail over.</summary>
public sealed class DatabaseNetworkTests(ITestOutputHelper output) : NetworkTest(output, nodes: 4)
{
    private const string Psycopg = "/usr/lib/python3/dist-packages/psycopg2";
    private const int Rounds = 5;

    private const string Movable = """
        component: postgres
        user: postgres
        command:
          - sh
          - -c
          - |
            for newest in /usr/lib/postgresql/*/bin; do PATH="$newest:$PATH"; done
            cd "$PRYVD_DATA"
            [ -d db ] || { initdb -N -D db -A trust && echo 'host all all all trust' >> db/pg_hba.conf; }
            exec postgres -D db -k "$PRYVD_DATA" -h "$PRYVD_BIND" -p "$PRYVD_PORT_PG"
        ports: { pg: { internal: 5432 } }
        checks: [{ command: [sh, -c, 'pg_isready -h "$PRYVD_BIND" -p "$PRYVD_PORT_PG"'], every: 1s, startup: 1m }]
        stop: { signal: SIGINT }
        constraints: [{ tag: node, is: [n1, n2, n3] }]
        home: move
        ---
        component: store
        command: [redis-server, --port, "${PRYVD_PORT_REDIS}", --dir, "${PRYVD_DATA}", --protected-mode, "no"]
        ports: { redis: { internal: 6379 } }
        checks: [{ tcp: redis, every: 1s }]
        constraints: [{ tag: node, is: [n1, n2, n3] }]
        home: move
        """;

    private static readonly TimeSpan MaxErrorsAfterRecovery = TimeSpan.FromSeconds(2);
    private static readonly (string Kind, string Component)[] Databases = [("postgres", "postgres"), ("redis", "store")];

    private Harness.Node Observer => Nodes[3];

    [NetworkFact(Psycopg, "/usr/lib/postgresql")]
    [Trait("Length", "Long")]
    public async Task No_new_connection_fails_and_no_client_restarts_during_five_moves()
    {
        await FormAsync();
        await ApplyAsync(Movable);
        var clients = await StartClientsAsync();
        for (var round = 0; round < Rounds; round++)
        {
            await Task.WhenAll(Databases.Select(database => MoveAsync(database.Component)));
            foreach (var ((_, component), client) in Databases.Zip(clients))
            {
                await ExpectRecoveryAsync(component, client);
                Assert.Empty(client.Errors(0, ClientLog.New));
            }
        }
    }

    [NetworkFact(Psycopg, "/usr/lib/postgresql")]
    [Trait("Length", "Long")]
    public async Task Errors_end_when_the_database_serves_again_after_five_failovers_and_replication_is_encrypted()
    {
        await FormAsync();
        (await Nodes[0].CliWithInput("hush", "var", "set", "--secret", "postgres.password=-")).Ok();
        (await Nodes[0].CliWithInput("hush", "var", "set", "--secret", "redis.password=-")).Ok();
        (await Nodes[0].Cli("node", "cordon", "n4")).Ok();
        string[] files = [Example("postgres/postgres.yaml"), Example("redis/replicated.yaml")];
        (await Nodes[0].Cli(["component", "apply", .. files, "--yes", "--timeout", "90s"])).Ok();
        (await Nodes[0].Cli("node", "restore", "n4")).Ok();
        var clients = await StartClientsAsync();
        (await Nodes[0].Cli("node", "cordon", "n4")).Ok();
        string[] write = ["psql", "postgres://postgres:hush@postgres.internal", "-c", $"create table t as select '{Word}'::text"];
        Assert.Equal(
            0,
            await CaptureAsync(HostOf((await PrimaryAsync("postgres")).Node), () => Task.FromResult(Lab.Run(3, write)))
        );

        for (var round = 0; round < Rounds; round++)
        {
            await WaitUntilInSyncAsync();
            var node = (await PrimaryAsync("postgres")).Node;
            if ((await PrimaryAsync("store")).Node != node)
            {
                (await Observer.Cli("component", "switchover", "store/0", "--to", node, "--timeout", "60s")).Ok();
                await WaitUntilInSyncAsync();
            }

            await Task.WhenAll(clients.Select(client => client.WaitUntilWaitingAsync()));
            var (host, since) = (HostOf(node), ClientLog.Now);
            Lab.Network.Unplug(host);
            Nodes[host].Kill();
            Lab.Network.PowerOff(host);
            foreach (var ((_, component), client) in Databases.Zip(clients))
            {
                await ExpectRecoveryAsync(component, client);
                Assert.NotEmpty(client.Errors(since, ClientLog.Waiting));
            }

            Lab.PowerOn(host);
            await Nodes[host].StartAsync();
        }
    }

    private static string Example(string path) => Path.Combine(Repository.Root, "examples", path);

    private async Task FormAsync()
    {
        await Nodes.FormAsync(Lab.HabitatOf(0), Lab.HabitatOf(1), Lab.HabitatOf(2));
        await Nodes.Add(habitat: Lab.HabitatOf(3)).StartAsync();
        (await Observer.JoinAsync(Nodes[0], await TestCluster.TokenAsync(Nodes[0], "--role", "observer"))).Ok();
        File.SetUnixFileMode(Path.GetFullPath(Nodes[0].PathOf("..")), (UnixFileMode)0b111_101_101);
        await EnableAsync();
    }

    private async Task<List<ClientLog>> StartClientsAsync()
    {
        var clients = new List<ClientLog>();
        foreach (var (kind, component) in Databases)
        {
            clients.Add(await StartClientAsync("n4", kind, component));
        }

        return clients;
    }

    private async Task MoveAsync(string component)
    {
        var next = Nodes[(HostOf((await PrimaryAsync(component)).Node) + 1) % 3].Name;
        (await Observer.Cli("component", "move", $"{component}/0", "--to", next, "--timeout", "90s")).Ok();
    }

    private async Task<Instance> PrimaryAsync(string component) =>
        (await InstancesAsync(component, Observer)).Single(instance => instance.Role != "follower");

    private async Task WaitUntilInSyncAsync()
    {
        foreach (var (_, component) in Databases)
        {
            await Until.Holds(
                $"all replicas of {component} are in sync",
                async () =>
                    (await InstancesAsync(component, Observer)).All(i =>
                        i.State == "healthy" && (i.InSync || i.Role == "primary")
                    ),
                Timeout,
                Poll
            );
        }
    }

    private async Task ExpectRecoveryAsync(string component, ClientLog client)
    {
        await client.WaitUntilServedAsync();
        var servesSince = (await PrimaryAsync(component)).SinceMs;
        var late = TimeSpan.FromMilliseconds(client.Errors(0).Select(error => error.Time).DefaultIfEmpty().Max() - servesSince);
        Measured($"{component}: from serving again to the last error", late);
        Assert.True(late < MaxErrorsAfterRecovery, $"the last error came {late.TotalMilliseconds:F0} ms after the recovery");
        Assert.Equal(1, client.Starts);
    }
}

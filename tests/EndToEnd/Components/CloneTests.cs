using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>Clones and rehearsals on real daemons.</summary>
public sealed class CloneTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Busybox = TinyImage.Busybox;

    private const string Shop = """
        component: shop
        command: [sh, -c, 'exec /bin/busybox httpd -f -p "$PRYVD_BIND:$PRYVD_PORT_HTTP" -h "$PRYVD_DATA"']
        environment: { PASSWORD: "${var.password}" }
        ports: { http: 18463 }
        routes: { shop.example: http }
        checks: [{ tcp: http, every: 200ms }]
        update: { healthy_for: 0s }
        hooks:
          delete: [sh, -c, 'rm -f "$PRYVD_DATA/user-$PRYVD_USER"']

        """;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    [LabFact(Busybox)]
    public async Task A_clone_on_the_same_node_has_the_data_and_can_neither_reach_nor_change_the_original()
    {
        await Nodes.FormOneAsync();
        var node = Nodes[0];
        (await node.CliWithInput("hunter22", "var", "set", "password=-", "--secret", "--scope", "component/shop")).Ok();
        (await ApplyAsync(Shop)).Ok();
        (await node.Cli("user", "add", "ana", "--component", "shop")).Ok();
        var (home, copy) = ($"{node.DataDir}/homes/shop/0", $"{node.DataDir}/homes/test/0");
        await File.WriteAllTextAsync($"{home}/page", "original");
        await File.WriteAllTextAsync($"{home}/user-ana", "personal");
        await File.WriteAllTextAsync($"{home}/server.pid", "1234");
        File.CreateSymbolicLink($"{home}/link", $"{home}/page");
        using var mailServer = new TcpListener(IPAddress.Loopback, 0);
        mailServer.Start();

        Output.WriteLine((await node.Cli("component", "clone", "shop", "test")).Ok().Out);

        Assert.False(File.Exists($"{copy}/server.pid"));
        Assert.Equal("original", (await InAsync("test/0", $"{Busybox} wget -qO- http://127.0.0.1:18463/page")).Ok().Out);
        (await InAsync("test/0", """[ "$PASSWORD" = hunter22 ] && [ "$PRYVD_CLONE_OF" = shop ] && touch /tmp/own""")).Ok();
        (await InAsync("test/0", """[ -e /tmp/own ] && printf changed > "$PRYVD_DATA/page" """)).Ok();
        Assert.Equal("changed", await PageAsync("test"));
        Assert.DoesNotContain("test/0", (await node.CliJson("route", "list")).Ok().Out, StringComparison.Ordinal);

        var sendMail = $"{Busybox} timeout 2 {Busybox} nc 127.0.0.1 {((IPEndPoint)mailServer.LocalEndpoint).Port} < /dev/null";
        Assert.Contains("refused", (await InAsync("test/0", sendMail)).Error, StringComparison.Ordinal);
        Assert.False(mailServer.Pending());
        await InAsync("shop/0", sendMail);
        Assert.True(mailServer.Pending());
        Assert.NotEqual(0, (await InAsync("test/0", """printf lost > "$PRYVD_DATA/link" """)).ExitCode);
        Assert.NotEqual(0, (await InAsync("test/0", $"touch {node.DataDir}/outside")).ExitCode);
        Assert.Equal("original", await PageAsync("shop"));

        // A second node for the null device stands for any device of the machine.
        var device = $"{node.DataDir}/device";
        Shell.Run("mknod", device, "c", "1", "3");
        (await InAsync("shop/0", $"echo >{device}")).Ok();
        Assert.Contains("denied", (await InAsync("test/0", $"echo >{device}")).Error, StringComparison.Ordinal);
        (await InAsync("test/0", "head -c 1 /dev/urandom >/dev/null && exec 3<>/dev/ptmx")).Ok();

        (await node.Cli("component", "clone", "shop", "test")).Refused(5, "exists already");
        (await node.Cli("component", "clone", "shop", "shop")).Refused(5, "choose another name");
        (await node.Cli("component", "clone", "nothing", "other")).Refused(4);
        var namedLikeClone = Regex.Replace(Shop, @"(?<=component: )shop|shop(?=\.example)", "test");
        (await ApplyAsync(namedLikeClone)).Refused(5, "is a clone");
        (await node.Cli("component", "scale", "test=2", "--yes")).Exits(5);
        (await ApplyAsync((await node.Cli("component", "export", "test")).Ok().Out)).Ok();

        Assert.Contains("the clone test/0", (await node.Cli("user", "erase", "ana", "--yes")).Ok().Out, StringComparison.Ordinal);
        await Until.Holds("the clone has erased the user", () => Task.FromResult(!File.Exists($"{copy}/user-ana")));

        (await node.Cli("component", "delete", "test", "--purge", "--yes")).Ok();
        await Until.Holds("only the original's home is left", () =>
            Task.FromResult(Directory.GetDirectories($"{node.DataDir}/homes").SelectMany(Directory.GetDirectories).Count() == 1)
        );
    }

    [LabFact("choom", "python3", "mkfs.ext4")]
    public async Task A_clone_cannot_signal_its_original_and_gives_way_when_memory_or_disk_space_is_short()
    {
        var disk = Own(new LabDisk(1_024));
        await Nodes.FormAsync([new Habitat { Disk = disk.Mount }]);
        (
            await ApplyAsync(
                "{ component: db, command: [sh, -c, 'echo $$ >id; exec sleep 100000'], update: { healthy_for: 0s } }"
            )
        ).Ok();
        (await Nodes[0].Cli("var", "set", "pryvd.hold_ms=10000")).Ok();
        (await Nodes[0].Cli("component", "clone", "db", "test")).Ok();
        string PidOf(string name) => File.ReadAllText($"{Nodes[0].DataDir}/homes/{name}/0/id").Trim();
        await Until.Holds("the clone runs", () => Task.FromResult(PidOf("test").Length > 0 && PidOf("test") != PidOf("db")));
        var (original, clone) = (PidOf("db"), PidOf("test"));

        Assert.Equal("1000\n", await File.ReadAllTextAsync($"/proc/{clone}/oom_score_adj"));
        Assert.NotEqual("1000\n", await File.ReadAllTextAsync($"/proc/{original}/oom_score_adj"));
        (await InAsync("test/0", $"kill -0 {clone}")).Ok();
        var hasLandlockScopes = Shell.Run(
            "python3",
            "-c",
            "import ctypes; print(max(0, ctypes.CDLL(None).syscall(444, 0, 0, 2)) & 2)"
        );
        Assert.Equal(hasLandlockScopes.Trim() != "0", (await InAsync("test/0", $"kill -0 {original}")).ExitCode != 0);

        disk.LeaveMegabytes(300);
        var filling = await InAsync("test/0", """while head -c 2M /dev/zero >>"$PRYVD_DATA/fill"; do sleep 0.05; done""");

        Assert.NotEqual(0, filling.ExitCode);
        Assert.InRange(new DriveInfo(disk.Mount).AvailableFreeSpace >> 20, 64, 256);
        await Until.Holds("the clone says why it is down", async () =>
            (await ShowAsync("test")).Instances[0].Detail.Contains("clones are stopped", StringComparison.Ordinal)
        );
        Assert.Equal((true, false), (Directory.Exists($"/proc/{original}"), Directory.Exists($"/proc/{clone}")));
    }

    [LabFact("mkfs.ext4")]
    public async Task A_namespace_that_fills_the_disk_is_stopped_until_there_is_space_and_production_keeps_running()
    {
        const string Staging = "_staging_db";
        var disk = Own(new LabDisk(1_024));
        await Nodes.FormAsync([new Habitat { Disk = disk.Mount }]);
        (await Nodes[0].Cli("namespace", "create", "staging", "--unconfined")).Ok();
        var file = Nodes[0].PathOf("db.yaml");
        await File.WriteAllTextAsync(
            file,
            """
            component: db
            command: [sh, -c, 'echo $$ >id; while sleep 0.1; do [ ! -e fill ] || head -c 2M /dev/zero >>fill; done']
            update: { healthy_for: 0s }
            """
        );
        (await Nodes[0].Cli("component", "apply", file, "--yes")).Ok();
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--namespace", "staging")).Ok();
        string HomeOf(string name) => $"{Nodes[0].DataDir}/homes/{name}/0";
        string ProcessOf(string name) => $"/proc/{File.ReadAllText($"{HomeOf(name)}/id").Trim()}";
        var (production, staging) = (ProcessOf("db"), ProcessOf(Staging));

        disk.LeaveMegabytes(300);
        await File.WriteAllTextAsync($"{HomeOf(Staging)}/fill", "");

        await Until.Holds(
            "staging says why it is down",
            async () =>
                (await ShowAsync(Staging))
                    .Instances[0]
                    .Detail.Contains("namespaces and clones are stopped", StringComparison.Ordinal),
            Timeout
        );
        Assert.False(Directory.Exists(staging));
        Assert.InRange(new DriveInfo(disk.Mount).AvailableFreeSpace >> 20, 64, 256);

        File.Delete($"{HomeOf(Staging)}/fill");

        await Until.Holds("staging runs again", async () => (await ShowAsync(Staging)).Instances[0].State == "healthy", Timeout);
        Assert.Equal(production, ProcessOf("db"));
        Assert.True(Directory.Exists(production));
    }

    [Databases.DatabaseFact]
    public async Task A_migration_is_rehearsed_on_the_data_of_a_busy_PostgreSQL()
    {
        await Nodes.FormThreeAsync();
        foreach (var folder in Nodes.Nodes.Select(node => node.PathOf("")).Append(Nodes[0].PathOf("..")))
        {
            // The Unix user of the database must be able to reach its home.
            File.SetUnixFileMode(folder, File.GetUnixFileMode(folder) | UnixFileMode.OtherExecute);
        }

        // A busy machine needs more than the default pause to copy the last changes.
        (await Nodes[0].Cli("var", "set", "pryvd.hold_ms=10000")).Ok();
        (await ApplyAsync(Database(migration: ""))).Ok();
        await SqlAsync("db/0", "create table orders (id serial, email text); insert into orders (email) values ('a'), ('a')");
        using var stop = new CancellationTokenSource();
        var writer = Task.Run(async () =>
        {
            while (!stop.IsCancellationRequested)
            {
                await SqlAsync("db/0", "insert into orders (email) select 'b' || n from generate_series(1, 100) n");
            }
        });

        var failed = await ApplyAsync(Database("create unique index on orders (email)"), "--rehearse");
        await stop.CancelAsync();
        await writer;
        Output.WriteLine($"{failed}");
        failed.Refused(1, "db was not updated", "hook release failed");
        Assert.Contains("could not create unique index", failed.Out, StringComparison.Ordinal);
        (await Nodes[0].Cli("component", "show", "db-rehearsal")).Refused(4);

        var passed = (await ApplyAsync(Database("alter table orders add paid bool"), "--rehearse", "--keep-clone")).Ok();
        Output.WriteLine($"{passed}");
        Assert.Contains("the new version passed; its update took", passed.Out, StringComparison.Ordinal);
        const string columns = "select count(*) from information_schema.columns where table_name = 'orders'";
        Assert.Equal(("2", "3"), (await SqlAsync("db/0", columns), await SqlAsync("db-rehearsal/0", columns)));
        Assert.Equal(
            await SqlAsync("db/0", "select count(*) from orders"),
            await SqlAsync("db-rehearsal/0", "select count(*) from orders")
        );
        Assert.Equal(1, (await ShowAsync("db")).Version);
        Assert.NotEqual((await ShowAsync("db")).Instances[0].Node, (await ShowAsync("db-rehearsal")).Instances[0].Node);

        // The migration of the current version would fail if the next rehearsal ran it again.
        (await Nodes[0].Cli("component", "delete", "db-rehearsal", "--purge", "--yes", "--timeout", "60s")).Ok();
        (await ApplyAsync(Database("alter table orders add paid bool"))).Ok();
        (await ApplyAsync(Database("alter table orders add shipped bool"), "--rehearse")).Ok();
        Assert.Equal("3", await SqlAsync("db/0", columns));
    }

    [ContainerFact]
    public async Task The_containers_of_a_clone_reach_each_other_but_not_the_node()
    {
        var engine = Own(ContainerEngine.New(disk: 64, isIsolated: true));
        var network = $"/run/netns/{Path.GetFileName(Path.GetDirectoryName(engine.Socket))}";
        await Nodes.FormAsync(
            new Habitat
            {
                CommandPrefix = ["/usr/bin/nsenter", $"--net={network}", "--"],
                Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = engine.Socket },
            }
        );

        // The daemon installs firewall rules, which must not reach the machine.
        Assert.NotEqual(
            new FileInfo("/proc/self/ns/net").LinkTarget,
            new FileInfo($"/proc/{Nodes[0].ProcessId}/ns/net").LinkTarget
        );
        TinyImage.Write(Nodes[0].PathOf("tiny.tar"), "localhost/tiny:1");
        (await ApplyAsync(Containers("shop"))).Ok();
        (await ApplyAsync(SingleContainer)).Ok();
        (await InAsync("shop/0/db", "printf stored > /data/page")).Ok();
        (await InAsync("single/0", "printf single > /data/page")).Ok();

        (await Nodes[0].Cli("component", "clone", "shop", "test")).Ok();
        (await Nodes[0].Cli("component", "clone", "single", "single-test")).Ok();

        Assert.Equal("stored", (await InAsync("test/0/web", "busybox wget -qO- http://db/page")).Ok().Out);
        const string callNode = "busybox timeout 5 busybox wget -qO- http://host.docker.internal:18464/page";
        Assert.Equal("single", (await InAsync("shop/0/web", callNode)).Ok().Out);
        Assert.NotEqual(0, (await InAsync("test/0/web", callNode)).ExitCode);
        Assert.Equal(
            "lo",
            (await InAsync("single-test/0", "busybox ip -o address | busybox awk '{ print $2 }' | busybox uniq")).Ok().Out.Trim()
        );
        foreach (var (name, page) in new[] { ("test", "stored"), ("single-test", "single") })
        {
            var port = (await ShowAsync(name)).Instances[0].Ports["http"];
            Assert.Equal(
                page,
                engine.RunInNamespace(Busybox, "wget", "-qO-", $"http://{Nodes[0].Listen.Address}:{port}/page").Trim()
            );
        }

        var mixed = $"{Containers("mixed")}  worker: {{ command: [sleep, '1000'] }}\n";
        (await ApplyAsync(mixed, "--detach")).Ok();
        (await Nodes[0].Cli("component", "clone", "mixed", "other", "--yes")).Refused(5, "cannot be isolated", "--no-isolation");

        var open = (await Nodes[0].Cli("component", "clone", "shop", "open", "--no-isolation")).Ok();
        Assert.Contains("open is not isolated", open.Error, StringComparison.Ordinal);
        Assert.Equal("single", (await InAsync("open/0/web", callNode)).Ok().Out);
    }

    private const string SingleContainer = """
        component: single
        image: ./tiny.tar
        command: [busybox, httpd, -f, -p, "18464", -h, /data]
        ports: { http: 18464 }
        checks: [{ tcp: http, every: 200ms }]
        update: { healthy_for: 0s }
        stop: { grace: 100ms }

        """;

    private static string Containers(string name) =>
        $$"""
            component: {{name}}
            ports: { http: { part: db, port: 80 } }
            update: { healthy_for: 0s }
            parts:
              web:
                image: ./tiny.tar
                stop: { grace: 100ms }
              db:
                image: ./tiny.tar
                command: [busybox, httpd, -f, -p, "80", -h, /data]
                data: { store: /data }
                checks: [{ tcp: http, every: 200ms }]
                stop: { grace: 100ms }

            """;

    /// <summary>The hook names the port of production, as a real file would.</summary>
    private static string Database(string migration) =>
        $$"""
            component: db
            user: postgres
            command:
              - sh
              - -c
              - |
                cd "$PRYVD_DATA"
                for bin in /usr/lib/postgresql/*/bin; do :; done
                [ -e db ] || "$bin/initdb" -N -A trust -D db
                exec "$bin/postgres" -D db -p 15463 -k "$PRYVD_DATA" -c listen_addresses="$PRYVD_BIND" -c fsync=off
            environment: { MIGRATION: "{{migration}}", PGPORT: "15463" }
            ports: { pg: auto }
            checks: [{ command: [sh, -c, 'psql -h "$PRYVD_BIND" -c "select 1"'], every: 500ms, timeout: 20s, startup: 1m }]
            update: { healthy_for: 0s }
            stop: { signal: SIGINT }
            {{(migration.Length == 0 ? "" : """hooks: { release: [sh, -c, 'psql -h "$PRYVD_BIND" -c "$MIGRATION"'] }""")}}

            """;

    private async Task<CommandResult> ApplyAsync(string yaml, params string[] options)
    {
        var file = Nodes[0].PathOf("component.yaml");
        await File.WriteAllTextAsync(file, yaml);
        return await Nodes[0].Cli(["component", "apply", file, "--yes", .. options]);
    }

    private Task<CommandResult> InAsync(string instance, string script) =>
        PryvdProgram.RunAsync(["--socket", Nodes[0].Socket, "exec", instance, "sh", "-c", script]);

    private async Task<string> SqlAsync(string instance, string sql) =>
        (await InAsync(instance, $"""psql -h "$PRYVD_BIND" -XAtc "{sql}" """)).Ok().Out.Trim();

    private async Task<Pryv.V1.Component> ShowAsync(string name) =>
        (await Nodes[0].Components.GetComponentAsync(new Pryv.V1.GetComponentRequest { Name = name })).Component;

    private async Task<string> PageAsync(string component)
    {
        var instance = (await ShowAsync(component)).Instances[0];
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { Timeout = Timeout };
        return await client.GetStringAsync(new Uri($"http://{instance.Address}:{instance.Ports["http"]}/page"));
    }
}

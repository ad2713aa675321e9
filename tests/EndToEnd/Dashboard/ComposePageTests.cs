using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using EndToEnd.Network;
using Pryvd.Tests.Agent.Drivers.Containers;
using Pryvd.Tests.House;
using Xunit.Abstractions;

namespace EndToEnd.Dashboard;

/// <summary>V1: the pages of a compose project with replicated PostgreSQL, behind the built-in proxy on three machines.</summary>
[Trait("Category", "Net")]
public sealed class ComposePageTests(ITestOutputHelper output) : AlertClusterTest(output)
{
    private const string Compose = """
        name: shop
        x-pryvd: { routes: { shop.example: web }, update: { healthy_for: 0s } }
        services:
          web:
            image: localhost/web:1
            command: sh -c "echo shop >/tmp/index.html; exec httpd -f -p 8000 -h /tmp"
            ports: ["8000:8000"]
            stop_signal: SIGKILL
            restart: always
          db:
            image: localhost/database:1
            environment: { POSTGRES_PASSWORD: secret }
            volumes: ["pgdata:/var/lib/postgresql/data"]
            restart: always
            x-pryvd: { replicas: 2 }
        volumes: { pgdata: }
        """;

    [NetworkFact(
        BrowserFactAttribute.Browser,
        "podman",
        "runc",
        "nginx",
        "curl",
        "openssl",
        "gosu",
        "/bin/busybox",
        "/usr/lib/postgresql"
    )]
    public async Task V1_a_project_shows_its_replicas_its_traffic_and_the_loss_of_its_primary()
    {
        var lab = await DeployAsync();
        await WaitAsync("the primary has a follower in sync, and another node than the web server", SeparatePrimaryAsync);
        var replicas = (await ShowAsync("shop.db")).Instances;
        var (primary, follower) = (
            replicas.Single(item => item.Role == "primary"),
            replicas.Single(item => item.Role == "follower")
        );
        var third = Nodes.Nodes.Single(node => node.Name != primary.Node && node.Name != follower.Node);
        using var ui = new CliLines(third, "ui", "--no-browser");
        await using var browser = await DashboardSite.LaunchAsync();
        await using var tab = await DashboardTab.OpenAsync(browser, await DashboardTab.AddressOfAsync(ui));

        await tab.AgreesWithAsync(third, "shop", "healthy");
        await tab.ShowsAsync("[data-live=services]", $@"db healthy, 2 of 2 ready .*{primary.Node} \(primary\)");

        string[] curl = ["curl", "-skf", "--noproxy", "*", "--connect-to", $"::{third.Listen.Address}:"];
        await WaitAsync("the shop answers", () =>
            Task.FromResult(lab.TryRun(0, [.. curl, "https://shop.example/"]).ExitCode == 0)
        );
        lab.Run(0, [.. curl, "https://shop.example/?[1-30]"]);
        await tab.ShowsAsync("[data-live=standing]", @"URL https://shop.example Traffic [1-9]\d+ requests");
        await tab.GoAsync("traffic");
        await tab.ShowsAsync("#list", @"shop.example .*shop/0 [\d.]+/s .*median \d+ ms");
        await tab.PictureAsync("traffic");

        await tab.GoAsync("components/shop");
        lab.Network.Unplug(Nodes.Nodes.ToList().FindIndex(node => node.Name == primary.Node));
        await tab.ShowsAsync("[data-live=services]", $@"db degraded, 1 of 2 ready .*{follower.Node} \(primary\)");
        await tab.ShowsAsync("[data-live=standing]", $"A follower of shop/db is down, because {primary.Node} is dead");
        await tab.AgreesWithAsync(third, "shop", "degraded");
    }

    private async Task<bool> SeparatePrimaryAsync()
    {
        var instances = (await ShowAsync("shop")).Instances;
        if (instances.Any(item => item.Role == "primary" && item.Node == instances[0].Node))
        {
            await Nodes[0].Cli("component", "switchover", "shop/db", "--timeout", "1m");
            return false;
        }

        return await ShowAsync("shop.db") is { Summary.State: "healthy", Safety.Copy: "replica" };
    }

    private async Task<Pryv.V1.Component> ShowAsync(string name) =>
        (await Nodes[0].Components.GetComponentAsync(new() { Name = name })).Component;

    private async Task<LabMachines> DeployAsync()
    {
        var lab = new LabMachines(3);
        var engines = Enumerable.Range(0, 3).Select(host => Own(ContainerEngine.New(enter: lab.Enter(host)))).ToList();
        Own(lab);
        await Nodes.FormAsync([
            .. engines.Select(
                (engine, host) =>
                    lab.HabitatOf(host) with
                    {
                        Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = engine.Socket },
                    }
            ),
        ]);
        await RunAsync(["var", "set", .. PatientSettings]);
        await RunAsync("network", "enable", "--yes");
        ImportImages(engines[0]);

        // The lab has no certificate authority, so the proxy runs alone, with a certificate of the shop's own.
        var pem = Nodes[0].PathOf("https.pem");
        string[] selfSigned = ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"];
        Shell.Run("openssl", [.. selfSigned, "-keyout", pem, "-out", $"{pem}.crt", "-subj", "/CN=shop.example"]);
        await File.AppendAllTextAsync(pem, await File.ReadAllTextAsync($"{pem}.crt"));
        await RunAsync("var", "set", "--secret", $"https.pem=@{pem}");
        await ApplyAsync((await RunAsync("https", "export")).Split("\n---\n")[0], "--detach");

        var file = Path.Combine(Directory.CreateDirectory(Nodes[0].PathOf("shop")).FullName, "compose.yaml");
        await File.WriteAllTextAsync(file, Compose);
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "3m")).Ok();
        return lab;
    }

    private void ImportImages(ContainerEngine engine)
    {
        var (postgres, archive) = (Directory.GetDirectories("/usr/lib/postgresql").Max()!, Nodes[0].PathOf("image.tar"));
        Shell.Run(DashboardSite.Timeout, Path.Combine(Repository.Root, "tests/postgres/image.sh"), $"{postgres}/bin", archive);
        string[] import = ["import", "--change=ENV PATH=/usr/local/bin:/usr/bin:/bin"];
        string[] database =
        [
            $"--change=ENV PG_MAJOR={Path.GetFileName(postgres)}",
            "--change=ENV PGDATA=/var/lib/postgresql/data",
            """--change=ENTRYPOINT ["docker-entrypoint.sh"]""",
            """--change=CMD ["postgres"]""",
        ];
        Assert.NotEmpty(engine.Run([.. import, archive, "localhost/web:1"]));
        Assert.NotEmpty(engine.Run([.. import, .. database, archive, "localhost/database:1"]));
    }
}

using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Api;
using Pryvd.Cli;
using Pryvd.Cli.Client;
using Pryvd.Specs;
using Pryvd.Tests.Identity;
using Pryvd.Tests.Postgres;

namespace Pryvd.Tests.Cli;

/// <summary>The commands that speak of projects and services, on the messages of a real state.</summary>
public sealed class ProjectOutputTests
{
    private const string Shop = """
        component: shop
        home: move
        ports: { http: { part: web, port: 80 }, ssh: { part: git, port: 22, node: 2222 } }
        routes: { shop.example: http }
        parts:
          db: { image: "postgres:17", data: { pgdata: /var/lib/postgresql/data }, replicas: 3 }
          web: { image: web, nodes: 2 }
          git: { image: git, data: { repositories: /git }, count: 2 }
        """;

    private readonly ShopCluster _cluster = new();

    public ProjectOutputTests() => _cluster.Deploy(Shop);

    private Component Component => ComponentMessages.ToProto(_cluster.State, _cluster.State.Running.Components["shop"]);

    [Fact]
    public async Task Ps_has_one_row_for_each_service_and_keeps_the_JSON_of_the_component_list()
    {
        var component = Component;
        component
            .Instances[0]
            .PartStates.Add(
                new Part
                {
                    Id = "shop/0/web",
                    State = "crash_loop",
                    Detail = "exited with code 1",
                }
            );
        await using var daemon = await StartAsync(component);

        var text = (await CliRun.RunAsync(daemon, "ps")).Out.ToString();
        var json = JsonNode.Parse((await CliRun.RunAsync(daemon, "ps", "-o", "json")).Out.ToString())!.AsObject();

        Assert.Matches(@"shop/web +degraded +1/2 +n\d,n\d +https://shop.example +exited with code 1\n", text);
        Assert.Matches(@"shop/git +healthy +2/2 +(n\d) +\1:2222\n", text);
        Assert.Matches(@"shop/db +healthy +3/3 .*\(primary\)", text);
        Assert.Equal(["components", "info", "deleted", "services"], json.Select(field => field.Key));
    }

    [Theory]
    [InlineData(true, "https://shop.example is served from n1.")]
    [InlineData(false, "https://shop.example is down")]
    public async Task Show_begins_with_the_site_and_the_cost_of_a_lost_machine_and_fits_100_columns(bool isServed, string first)
    {
        await using var daemon = await StartAsync(Component);
        var route = new Route
        {
            Host = "shop.example",
            Targets = { isServed ? [new RouteTarget { Node = "n1" }] : Array.Empty<RouteTarget>() },
        };
        daemon.On<ListRoutesRequest>(_ => new ListRoutesReply { Routes = { route } });
        var run = new CliRun(daemon)
        {
            OutIsTerminal = true,
            Width = 100,
            Environment = { ["NO_COLOR"] = "1" },
        };

        await run.ExecuteAsync(["component", "show", "shop", "--stale"]);

        var lines = run.Out.ToString().Split('\n');
        Assert.StartsWith(first, lines[0], StringComparison.Ordinal);
        Assert.StartsWith("If the machine of web is lost", lines[1], StringComparison.Ordinal);
        Assert.All(lines, line => Assert.InRange(line.Length, 0, 100));
    }

    [Fact]
    public void A_new_project_takes_one_line_for_each_service()
    {
        var diff = ComponentMessages.ToProto(SpecDiff.Create(null, _cluster.Read(Shop)));

        Assert.Equal(
            [
                "+ project shop",
                "+ service web (web, on 2 nodes)",
                "+ service git (git, 2 containers)",
                "+ service db (postgres:17, 3 replicas)",
            ],
            ProjectChangeText.Lines(diff, [], ["web", "git", "db"])
        );
    }

    [Fact]
    public void A_project_in_a_namespace_has_the_name_of_its_file() =>
        Assert.Equal(
            ["+ project notes in the namespace staging"],
            ProjectChangeText.Lines(new ComponentDiff { Name = "_staging_notes", Change = "new" }, [], [])
        );

    [Fact]
    public void The_history_has_the_lines_that_up_prints()
    {
        _cluster.Deploy(Shop.Replace("nodes: 2 }", "nodes: 2, environment: { A: b } }", StringComparison.Ordinal));

        var history = VersionMessages.ToProto(_cluster.State, "shop", new ReadInfo())!;

        Assert.Equal(["~ service web", "    environment.A: b"], history.Versions[0].Changes);
    }

    [Fact]
    public void An_update_shows_only_what_changes()
    {
        var file = Shop.Replace(
            "nodes: 2 }",
            "nodes: 2, environment: { A: b } }\n  mail: { image: mail }",
            StringComparison.Ordinal
        );
        var diff = ComponentMessages.ToProto(SpecDiff.FromJson(Component.SpecJson, _cluster.Read(file)));
        var reverse = ComponentMessages.ToProto(
            SpecDiff.FromJson(Pryvd.Model.Components.SpecJson.Write(_cluster.Read(file)), _cluster.Read(Shop))
        );
        string[] services = ["web", "git", "db"];

        Assert.Equal(
            ["~ service web", "    environment.A: b", "+ service mail (mail)"],
            ProjectChangeText.Lines(diff, services, [.. services, "mail"])
        );
        Assert.Equal("- service mail", ProjectChangeText.Lines(reverse, [.. services, "mail"], services).Last());
    }

    [Fact]
    public void Up_finds_the_file_that_compose_would_use()
    {
        using var folder = new TemporaryFolder();
        var inner = Directory.CreateDirectory(folder.In("app")).FullName;
        Assert.Equal(ExitCode.WrongUsage, Assert.Throws<CliException>(() => FindFiles(inner, _ => null)).ExitCode);

        File.WriteAllText(folder.In("docker-compose.yml"), "");
        Assert.Equal(["../docker-compose.yml"], FindFiles(inner, _ => null));

        File.WriteAllText(folder.In("compose.yaml"), "");
        Assert.Equal(["compose.yaml"], FindFiles(folder.In(""), _ => null));
        Assert.Equal(["a.yaml", "b.yaml"], FindFiles(inner, name => name == "COMPOSE_FILE" ? "a.yaml:b.yaml" : null));

        File.WriteAllText(folder.In("compose.override.yaml"), "");
        Assert.Equal(["compose.yaml", "compose.override.yaml"], FindFiles(folder.In(""), _ => null));
        Assert.Equal(["compose.yaml"], FindFiles(folder.In(""), _ => null, "compose.yaml"));

        File.WriteAllText(folder.In(".env"), "COMPOSE_PATH_SEPARATOR=,\nCOMPOSE_FILE=a.yaml,b.yaml");
        Assert.Equal(["a.yaml", "b.yaml"], FindFiles(folder.In(""), _ => null));

        static IReadOnlyList<string> FindFiles(string current, Func<string, string?> variable, params string[] named) =>
            new ComposeSelection { Files = named }
                .Resolve(current, variable)
                .Files;
    }

    [Fact]
    public async Task Up_without_a_file_prints_a_short_deploy_with_the_URL()
    {
        using var folder = new TemporaryFolder();
        await File.WriteAllTextAsync(folder.In("compose.yaml"), "name: shop\nservices: { web: { image: web } }");
        await using var daemon = await StartAsync(Component);
        var diff = ComponentMessages.ToProto(SpecDiff.Create(null, _cluster.Read(Shop)));
        var component = Component;
        component.SpecJson = Pryvd.Model.Components.SpecJson.Write(_cluster.Read($"{Shop}\nupdate: {{ healthy_for: 0s }}"));
        var wait = new PlanWait { Instance = "shop.web/0", WaitsForTurn = true };
        daemon.On<PlanComponentsRequest>(_ => new PlanComponentsReply
        {
            Components = { diff },
            Versions = { 0 },
            Waits = { wait },
        });
        daemon.On<ApplyComponentsRequest>(_ => new ApplyComponentsReply { Components = { diff }, Versions = { 1 } });
        HealthyWaitTests.WatchSends(daemon, component);
        var run = new CliRun(daemon) { Environment = { ["COMPOSE_FILE"] = folder.In("compose.yaml") } };

        Assert.True(await run.ExecuteAsync(["up", "--yes"]) == ExitCode.Done, run.Error.ToString());

        Assert.StartsWith(
            "+ project shop\n+ service web (web, on 2 nodes)\nSERVICE ",
            run.Out.ToString(),
            StringComparison.Ordinal
        );
        Assert.Contains("all services are healthy.\nhttps://shop.example\n", run.Out.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("standby: continuous", "after 5 s, and no confirmed write is lost")]
    [InlineData("standby: continuous\nstandby_after: 30s", "after 30 s, and no confirmed write is lost")]
    [InlineData("home: standby\nstandby: 10s", "after 120 s, and the writes of about the last 10 s are lost")]
    public void The_cost_of_a_lost_machine_follows_the_kind_of_standby(string keys, string expected)
    {
        var spec = _cluster.Read($"component: blog\n{keys}\nparts: {{ web: {{ image: web, data: {{ uploads: /uploads }} }} }}");

        var loss = _cluster.DescribeLoss(spec);

        Assert.Equal([$"If the machine of web is lost: restart on another node {expected}."], loss);
    }

    private async Task<FakeDaemon> StartAsync(Component component)
    {
        var daemon = await FakeDaemon.Started();
        var loss = _cluster.DescribeLoss(_cluster.State.Running.Components["shop"].Spec);
        daemon.On<ListComponentsRequest>(_ => new ListComponentsReply { Components = { component }, Info = new ReadInfo() });
        daemon.On<GetComponentRequest>(_ => new GetComponentReply
        {
            Component = component,
            Info = new ReadInfo { Stale = true },
            MachineLoss = { loss },
        });
        return daemon;
    }
}

using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>Images are built by the engine of the client and reach the engine of the node without a registry.</summary>
public sealed class LocalImageTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Base = "localhost/tiny:1";

    private ContainerEngine _laptop = null!;

    private string Folder => Nodes[0].PathOf("shop");

    [ContainerFact]
    public async Task Apply_builds_changed_code_and_sends_only_the_new_layer()
    {
        await StartAsync();
        await WriteAsync("app/Dockerfile", $"FROM {Base}\nCOPY version /version\n");
        await WriteAsync("app/version", "one\n");
        await WriteProjectAsync("build: ./app", "cat /version");

        Assert.Contains("sent 2 of 2 layers", (await ApplyAsync()).Ok().Error, StringComparison.Ordinal);
        var again = (await ApplyAsync()).Ok();
        Assert.Contains("0 changed", again.Out, StringComparison.Ordinal);
        Assert.DoesNotContain("layers", again.Error, StringComparison.Ordinal);
        Assert.Contains("COPY version", (await ApplyAsync("--verbose")).Ok().Error, StringComparison.Ordinal);

        await WriteAsync("app/version", "two\n");
        Assert.Contains("sent 1 of 2 layers", (await ApplyAsync()).Ok().Error, StringComparison.Ordinal);
        await StartedAsync("one", "two");

        await WriteAsync("app/Dockerfile", $"FROM {Base}\nCOPY missing /version\n");
        Assert.Matches("(?s)COPY missing.*could not build shop-app", (await ApplyAsync()).Exits(1).Error);
        Assert.Contains("0 changed", (await ApplyAsync("--no-build")).Ok().Out, StringComparison.Ordinal);
    }

    [ContainerFact]
    public async Task A_local_image_replaces_an_older_one_on_the_node_unless_it_is_for_other_processors()
    {
        var node = Assert.Single(await StartAsync());
        Load(node, Base);
        Load(_laptop, Base, ",\"WorkingDir\":\"/etc\"");
        await WriteProjectAsync($"image: '{Base}'", "pwd");

        (await ApplyAsync()).Ok();
        await StartedAsync("/etc");

        Load(_laptop, Base, processor: "s390x");
        Assert.Contains("is for s390x processors", (await ApplyAsync()).Exits(1).Error, StringComparison.Ordinal);
    }

    [ContainerFact]
    public async Task The_standby_node_loads_the_image_before_any_failover()
    {
        var engines = await StartAsync(nodes: 3);
        await WriteAsync("app/Dockerfile", $"FROM {Base}\nLABEL app=shop\n");
        await WriteProjectAsync("build: ./app", "pwd", home: "standby");

        (await ApplyAsync()).Ok();

        await Until.Holds(
            "the home and the standby node have the image",
            () => Task.FromResult(engines.Count(engine => engine.Run("images", "-q", "-f", "label=app=shop").Trim() != "") == 2),
            TimeSpan.FromMinutes(1),
            TimeSpan.FromSeconds(1)
        );

        // Debian's podman prunes the images without a name at each boot.
        await Until.Holds("no node would lose the image", () =>
            Task.FromResult(
                engines.TrueForAll(engine =>
                    engine.Run("images", "-q", "-f", "label=app=shop", "-f", "dangling=true").Trim() == ""
                )
            )
        );
    }

    private async Task<List<ContainerEngine>> StartAsync(int nodes = 1)
    {
        var engines = Enumerable.Range(0, nodes).Select(_ => Own(ContainerEngine.New())).ToList();
        _laptop = Own(ContainerEngine.New());
        var habitats = engines.Select(engine => new Habitat
        {
            Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = engine.Socket },
        });
        await Nodes.FormAsync([.. habitats]);
        Directory.CreateDirectory($"{Folder}/app");
        Load(_laptop, Base);
        return engines;
    }

    private void Load(ContainerEngine engine, string name, string config = "", string? processor = null)
    {
        TinyImage.Write(Nodes[0].PathOf("tiny.tar"), name, config, processor);
        engine.Run("load", "-i", Nodes[0].PathOf("tiny.tar"));
    }

    private Task WriteAsync(string path, string text) => File.WriteAllTextAsync($"{Folder}/{path}", text);

    private Task WriteProjectAsync(string image, string command, string home = "wait") =>
        WriteAsync(
            "compose.yaml",
            $$"""
            x-pryvd: { home: {{home}}, update: { healthy_for: 500ms } }
            services:
              app:
                {{image}}
                command: [sh, -c, '{{command}} >>/data/starts; exec sleep 1000']
                volumes: ['data:/data']
                network_mode: none
                restart: always
                stop_grace_period: 100ms
            volumes: { data: }
            """
        );

    private Task<CommandResult> ApplyAsync(params string[] more) =>
        PryvdProgram.RunAsync(
            ["component", "apply", $"{Folder}/compose.yaml", "--yes", "--socket", Nodes[0].Socket, .. more],
            environment: new Dictionary<string, string>
            {
                ["PRYVD_LOCAL_ENGINE"] = Docker.BinFolder is null ? "podman" : $"{Docker.BinFolder}/docker",
                ["CONTAINER_HOST"] = $"unix://{_laptop.Socket}",
                ["DOCKER_HOST"] = $"unix://{_laptop.Socket}",
            }
        );

    private Task<TimeSpan> StartedAsync(params string[] expected) =>
        Until.Holds($"the program has written {string.Join(", ", expected)}", async () =>
            (await File.ReadAllLinesAsync($"{Nodes[0].DataDir}/homes/shop/0/data/starts")).SequenceEqual(expected)
        );
}

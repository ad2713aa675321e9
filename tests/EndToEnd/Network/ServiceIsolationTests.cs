using EndToEnd.Components;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Network;

/// <summary>The networks of compose files on one node. tests/compose compares random networks with docker compose.</summary>
public sealed class ServiceIsolationTests(ITestOutputHelper output) : NetworkTest(output, nodes: 1)
{
    private const string Redis =
        """image: localhost/programs:1, restart: always, command: [redis-server, --save, "", --protected-mode, "no"]""";

    private const string Blog = $$"""
        name: blog
        services:
          web: { {{Redis}} }
        """;

    [NetworkFact("podman", "runc", "/bin/busybox", "/usr/lib/postgresql")]
    public async Task A_deployed_project_keeps_its_connections_and_an_alert_until_a_person_closes_them()
    {
        var engine = Own(ContainerEngine.New(enter: Lab.Enter(0)));
        ProgramImage.Build(engine, "localhost/programs:1");
        await Nodes.FormAsync(
            Lab.HabitatOf(0) with
            {
                Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = engine.Socket },
            }
        );
        await EnableAsync();
        await DeployAsync(Blog);

        // An earlier release stored its projects without this key.
        await DeployAsync(Shop(front: "isolated: false", db: "isolated: false"));
        Assert.Contains("--close-ports", await DeployAsync(Shop()), StringComparison.Ordinal);
        await ExpectAsync("blog/0/web", ("db.shop.internal", true));
        await ExpectAsync("shop/0/front", ("db", true));
        Assert.True(await HasAlertAsync());

        var plan = await DeployAsync(Shop(), "--close-ports");
        Assert.Contains("Connected to shop/db now: blog.", plan, StringComparison.Ordinal);
        Assert.Contains("allow_from: [project/blog]", plan, StringComparison.Ordinal);
        await ExpectAsync("blog/0/web", ("web.blog.internal", true), ("db.shop.internal", false), ("front.shop.internal", false));
        await ExpectAsync("shop/0/front", ("front", true), ("db", false), ("db.shop.internal", false));
        await WaitForAnswerAsync(0, "db.shop.internal", 6379);
        Assert.False(await HasAlertAsync());

        await DeployAsync(Shop(db: "allow_from: [project/blog]"));
        await ExpectAsync("blog/0/web", ("db.shop.internal", true), ("front.shop.internal", false));

        Lab.Run(0, "nft", "flush", "ruleset");
        await ExpectAsync("shop/0/front", ("front.shop.internal", true), ("db", false));
    }

    private static string Shop(string front = "allow_from: []", string db = "allow_from: []") =>
        $$"""
            name: shop
            networks: { front: {}, back: { internal: true } }
            services:
              front: { {{Redis}}, networks: [front], x-pryvd: { {{front}} } }
              db: { {{Redis}}, networks: [back], x-pryvd: { {{db}} } }
            """;

    private async Task<bool> HasAlertAsync() =>
        (await Nodes[0].Cli("status", "-o", "json")).Out.Contains("project_exposed", StringComparison.Ordinal);

    private async Task<string> DeployAsync(string yaml, params string[] options)
    {
        var path = Nodes[0].PathOf("compose.yaml");
        await File.WriteAllTextAsync(path, yaml);
        var result = (await Nodes[0].Cli(["component", "apply", path, "--yes", "--timeout", "90s", .. options])).Ok();
        return result.Out + result.Error;
    }

    /// <summary>Waits until exactly the open hosts answer the client.</summary>
    private Task ExpectAsync(string client, params (string Host, bool IsOpen)[] targets)
    {
        var probes = targets.Select(target =>
            $"(busybox timeout 2 redis-cli -h {target.Host} ping >/dev/null && echo {target.Host}) 2>/dev/null &"
        );
        var open = targets.Where(target => target.IsOpen).Select(target => target.Host).Order(StringComparer.Ordinal);
        return WaitForOutputAsync(string.Join('\n', open), () =>
            ExecAsync(client, $"({string.Join(' ', probes)} wait) | busybox sort")
        );
    }
}

using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>This release converts a compose project to what the previous release has deployed.</summary>
[Trait("Length", "Long")]
public sealed class ProjectUpgradeTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Image = "localhost/tiny:1";

    private const string Shop = $$"""
        name: shop
        x-pryvd:
          update: { healthy_for: 0s }
          routes: { shop.example: web }
        x-common: &common
          image: {{Image}}
          restart: always
          stop_grace_period: 100ms
          command: [sh, -c, 'echo "$$WHO" >>/data/starts; exec busybox httpd -f -p 80']
        services:
          web:
            <<: *common
            expose: [80]
            environment: { WHO: web, URL: 'postgres://shop:${DB_PASSWORD}@db/shop', GREETING: '${GREETING}' }
            volumes: ['data:/data', './site.conf:/etc/site.conf:ro', './static:/static:ro', './uploads:/uploads']
            depends_on: { db: { condition: service_healthy } }
            secrets: [token]
            x-pryvd: { logs: { files: 2 } }
          db:
            <<: *common
            environment: { WHO: db, DB_PASSWORD: '${DB_PASSWORD}' }
            volumes: ['data:/data', '/etc/passwd:/etc/node-users:ro']
            tmpfs: [/scratch]
            healthcheck: { test: 'test -s /data/starts', interval: 1s }
        volumes: { data: {} }
        secrets: { token: { file: token } }
        """;

    [ContainerFact]
    public async Task A_deploy_of_an_unchanged_project_of_the_previous_release_restarts_nothing()
    {
        var engine = Own(ContainerEngine.New());
        var habitat = new Habitat { Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = engine.Socket } };
        var node = Nodes.Add(habitat: habitat);
        node.Program = UpgradeTests.Old();
        await node.StartAsync();
        await Nodes.InitAsync();
        TinyImage.Write(node.PathOf("tiny.tar"), Image);
        engine.Run("load", "-i", node.PathOf("tiny.tar"));
        var file = Write(node, "compose.yaml", Shop);
        Write(node, ".env", "DB_PASSWORD=made-up-1\nGREETING=hello\n");
        Array.ForEach(["site.conf", "token", "static/index.html", "uploads/first"], name => Write(node, name, name));
        (await node.Cli("up", file, "--yes", "--timeout", "90s")).Ok();

        await RequireNoRestartAsync(node, "up", file, "--yes");
        Assert.Equal(0, await node.TerminateAsync());
        node.Program = null;
        await node.StartAsync();
        await Until.Holds("the node has found its services", async () => (await node.Cli("ps", "shop")).ExitCode == 0);

        await RequireNoRestartAsync(node, "up", file, "--yes");
        await RequireNoRestartAsync(node, "compose", "-f", file, "up", "-d");
        await RequireNoRestartAsync(node, "component", "apply", file, "--yes");
        Write(node, "compose.yaml", Shop.Replace("update: { healthy_for: 0s }", "standby: often", StringComparison.Ordinal));
        (await node.Cli("up", file, "--yes")).Refused(1, "compose.yaml:3:", "'standby'");
    }

    private static string Write(Node node, string name, string text)
    {
        var path = node.PathOf($"shop/{name}");
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, text);
        return path;
    }

    /// <summary>Deploys with the command line of this release. A deploy ends only after its restarts.</summary>
    private async Task RequireNoRestartAsync(Node node, params string[] deploy)
    {
        Output.WriteLine((await PryvdProgram.RunAsync(["--socket", node.Socket, .. deploy])).Ok().Out);
        var starts = await PryvdProgram.RunAsync(["--socket", node.Socket, "exec", "shop/web", "cat", "/data/starts"]);
        Assert.Equal("db\nweb", starts.Ok().Out.Trim());
    }
}

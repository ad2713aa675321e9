using System.Formats.Tar;
using System.Text.RegularExpressions;
using EndToEnd.Harness;
using EndToEnd.Network;
using Pryv.V1;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Deploying;

/// <summary>A CI job on another machine has only a credential. It calls a node that is neither the leader nor runs the instance.</summary>
[Trait("Category", "Docker")]
[Trait("Length", "Long")]
public sealed class CredentialDeployTests(ITestOutputHelper output) : NetworkTest(output, nodes: 2)
{
    private const string Compose = """
        name: NAME
        x-pryvd:
          routes: { NAME.example: web }
          update: { healthy_for: 1s }
        services:
          web:
            image: localhost/IMAGE:1
            command: [/busybox, sh, -c, "echo web VERSION; exec /busybox httpd -f -p 8000"]
            ports: ["8000:8000"]
            environment: { DB_PASSWORD: s3cret-of-NAME }
            volumes: ["data:/data"]
            stop_signal: SIGKILL
            restart: always
        volumes: { data: {} }
        """;

    private readonly Dictionary<string, string> _job = [];
    private readonly List<string> _failures = [];

    [DockerFact]
    public async Task A_job_deploys_and_operates_staging_until_it_is_revoked_and_gets_nothing_of_production()
    {
        await SetUpAsync();
        await ExpectAsync($"component apply {Write("shop", "shop", "v1")} --yes", 0, "(?s)healthy.*sent 1 of 1 layers");
        await ExpectAsync($"component apply {Write("shop", "shop", "v2")} --yes", 0, "all services are healthy");
        await ExpectAsync("logs shop", 0, "web v2");
        await ExpectAsync("component rollback shop --yes", 0, "all instances are healthy");
        await ExpectAsync("var get DB_PASSWORD --scope component/shop --reveal", 0, "s3cret-of-shop");
        await ExpectAsync("exec shop -- /busybox touch /data/orders", 0, "");
        await ExpectAsync("backup create shop", 0, "done");
        await ExpectAsync("exec shop -- /busybox rm /data/orders", 0, "");
        await ExpectAsync("backup restore shop/0 --yes", 0, "done");
        await ExpectAsync("exec shop -- /busybox ls /data", 0, "orders");
        await ExpectAsync("status", 0, "n2");
        foreach (var list in new[] { "top", "backup list", "data list", "event list", "job list", "route list", "node show n1" })
        {
            await ExpectAsync(list, 0, "shop");
        }

        await ExpectBackupOfProductionRefusedAsync();
        _job["PRYVD_ADDRESS"] = $"{Nodes[0].Listen}";
        await ExpectAsync($"component apply {Write("copy", "private", "v1")} --yes", 1, "no registry provides it");
        _job["PRYVD_ADDRESS"] = $"{Nodes[1].Listen}";
        await AsRootAsync("cluster rotate-keys --yes");
        await ExpectAsync("var get DB_PASSWORD --scope component/shop --reveal", 0, "s3cret-of-shop");
        await ExpectRevocationEndsSessionsAsync();
        Assert.True(_failures.Count == 0, string.Join('\n', _failures));
    }

    private async Task SetUpAsync()
    {
        await Nodes.FormAsync(
            Lab.HabitatOf(0) with
            {
                Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = StartEngine(0, "private") },
            }
        );
        await Nodes.Add(habitat: Lab.HabitatOf(1)).StartAsync();
        (await Nodes[1].JoinAsync(Nodes[0], await TestCluster.TokenAsync(Nodes[0]), TestCluster.JoinTimeout)).Ok();
        await EnableAsync();
        await AsRootAsync("node cordon n2");
        await AsRootAsync("var set pryvd.hold_ms=10000");
        await AsRootAsync($"component apply {Write("bank", "private", "v1")} --yes --timeout 2m");
        await AsRootAsync($"backup setup {Nodes[0].PathOf("backups")}");
        await AsRootAsync("backup create bank");
        await AsRootAsync("namespace create staging --domain staging.example");
        _job["PRYVD_CREDENTIAL"] = await AsRootAsync("access grant ci --role deploy --namespace staging");
        _job["PRYVD_ADDRESS"] = $"{Nodes[1].Listen}";
        _job["PRYVD_TIMEOUT"] = "2m";
        _job["HOME"] = Nodes[0].PathOf("job");
        _job["PATH"] = $"{Docker.BinFolder}:/usr/bin:/bin";
        _job["DOCKER_HOST"] = $"unix://{StartEngine(Stranger, "shop")}";
    }

    /// <summary>The command line never offers such a backup, so the request goes through the dashboard's API.</summary>
    private async Task ExpectBackupOfProductionRefusedAsync()
    {
        var backup = Regex.Match(await AsRootAsync("backup list bank"), "([0-9a-f]{8}) +bank/0").Groups[1].Value;
        var request = new RestoreBackupRequest { Instance = "_staging_shop/0", Copy = backup };
        using var ui = PryvdProgram.Start(["ui"], _job, Lab.Enter(Stranger));
        try
        {
            var page = new Uri((await ui.StandardOutput.ReadLineAsync().WaitAsync(Timeout))!.Split(' ')[^1]);
            string[] curl = ["curl", "-s", "--noproxy", "*", "-b", $"pryvd-{page.Port}={page.Segments[^1]}"];
            string[] body = ["-H", "Content-Type: application/json", "-d", $"{request}"];
            var answer = Lab.Run(Stranger, [.. curl, .. body, $"{new Uri(page, "/v1/Backups/RestoreBackup")}"]);
            Assert.Matches("there is no backup [0-9a-f]{8} that it may use", answer);
        }
        finally
        {
            ui.Kill(entireProcessTree: true);
        }
    }

    private async Task ExpectRevocationEndsSessionsAsync()
    {
        async Task<bool> IsInsideAsync() => (await AsRootAsync("exec _staging_shop -- /busybox ps")).Contains("sleep 4242");

        var logs = ExpectAsync("logs shop --follow", 1, "ci was revoked");
        var shell = ExpectAsync("exec shop -- /busybox sleep 4242", 1, "ci was revoked");
        await Until.Holds("the job's command runs", IsInsideAsync, Timeout, Poll);
        await AsRootAsync("access revoke ci");
        await Task.WhenAll(logs, shell);
        await Until.Holds("the job's command has ended", async () => !await IsInsideAsync(), Timeout, Poll);
    }

    private string StartEngine(int host, string image)
    {
        var engine = Own(ContainerEngine.NewDocker(Lab.Enter(host)));
        var path = $"{engine.Socket}.tar";
        using (var archive = new TarWriter(File.Create(path)))
        {
            archive.WriteEntry("/bin/busybox", "busybox");
            archive.WriteEntry(new PaxTarEntry(TarEntryType.RegularFile, image));
        }

        engine.Run("import", path, $"localhost/{image}:1");
        return engine.Socket;
    }

    private string Write(string name, string image, string version)
    {
        var path = Nodes[0].PathOf($"{name}.yaml");
        File.WriteAllText(path, Compose.Replace("NAME", name).Replace("IMAGE", image).Replace("VERSION", version));
        return path;
    }

    private async Task<string> AsRootAsync(string command) =>
        (await PryvdProgram.RunAsync(["--socket", Nodes[0].Socket, .. command.Split(' ')])).Ok().Out;

    private async Task ExpectAsync(string command, int exitCode, string pattern)
    {
        var result = await PryvdProgram.RunAsync(command.Split(' '), environment: _job, commandPrefix: Lab.Enter(Stranger));
        Output.WriteLine($"{DateTime.UtcNow:T} {result}");
        var text = result.Out + result.Error;
        if (result.ExitCode != exitCode || !Regex.IsMatch(text, pattern) || text.Contains("bank"))
        {
            _failures.Add($"{result}");
        }
    }
}

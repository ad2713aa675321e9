using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>R11: a compose project on a real container engine is updated and rolled back.</summary>
public sealed class ProjectChangesTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Service =
        "{ image: 'localhost/tiny:1', command: [sh, -c, 'echo $$DB_PASSWORD$$GREETING >>/data/seen; exec sleep 1000'], environment: [DB_PASSWORD, GREETING], restart: always, stop_grace_period: 100ms, volumes: ['SOURCE:/data'] }";

    [ContainerFact]
    public async Task Each_version_has_its_password_and_each_service_its_own_data()
    {
        var podman = await StartAsync();
        var folder = Directory.CreateDirectory(Nodes[0].PathOf("shop")).FullName;
        await ApplyAsync(folder, "first", "gitea", "grafana");
        await ApplyAsync(folder, "second", "gitea", "grafana");
        await ApplyAsync(folder, "second", "grafana");
        await ApplyAsync(folder, "second", "forgejo", "grafana");
        Assert.Equal("first second", RecordedValues("shop/0/gitea-data"));
        Assert.Equal("second", RecordedValues("shop/0/forgejo-data"));

        (await Nodes[0].Cli("component", "rollback", "shop", "--to", "1", "--yes", "--timeout", "60s")).Ok();
        await Until.Holds("the first version has its password again", () =>
            Task.FromResult(
                RecordedValues("shop/0/gitea-data") == "first second first"
                    && RecordedValues("shop/0/grafana-data").EndsWith("second first", StringComparison.Ordinal)
            )
        );
        Assert.Contains("localhost/tiny:1", podman.Run("ps", "--format", "{{.Image}}"), StringComparison.Ordinal);
    }

    /// <summary>
    /// The containers' variables differ from .env, as they do after 'docker compose --env-file', or when sudo drops the
    /// operator's variables.
    /// </summary>
    [ContainerFact]
    public async Task A_project_is_taken_over_with_the_variables_that_its_containers_have()
    {
        var podman = await StartAsync();
        var folder = Directory.CreateDirectory(Nodes[0].PathOf("wiki")).FullName;
        await File.WriteAllTextAsync($"{folder}/.env", "DB_PASSWORD=development\n");
        await File.WriteAllTextAsync(
            $"{folder}/compose.yaml",
            $"services:\n  db: {Service.Replace("SOURCE", "files", StringComparison.Ordinal)}\nvolumes: {{ files: }}\n"
        );
        podman.Run(
            "run",
            "-d",
            "--name",
            "wiki_db",
            "--stop-timeout",
            "1",
            "-v",
            "wiki_files:/data",
            "-e",
            "DB_PASSWORD=real",
            "-e",
            "GREETING=hello",
            "--label",
            "com.docker.compose.project=wiki",
            "--label",
            "com.docker.compose.service=db",
            "localhost/tiny:1",
            "sh",
            "-c",
            "echo $DB_PASSWORD$GREETING >>/data/seen; exec sleep 1000"
        );

        (await Nodes[0].Cli("component", "take-over", $"{folder}/compose.yaml", "--yes", "--timeout", "60s")).Ok();

        await Until.Holds("the program has the variables of the project", () =>
            Task.FromResult(RecordedValues("wiki/0/files") == "realhello realhello")
        );
    }

    [ContainerFact]
    public async Task Folders_travel_with_the_project_and_data_is_found_after_edits()
    {
        await StartAsync();
        var folder = Directory.CreateDirectory(Nodes[0].PathOf("one/docker")).FullName;
        var other = Directory.CreateDirectory(Nodes[0].PathOf("two/docker")).FullName;
        Directory.CreateDirectory($"{folder}/web");
        await File.WriteAllBytesAsync($"{folder}/web/logo.png", [0x89, 0, 0xff]);
        await File.WriteAllTextAsync($"{folder}/web/page", "welcome");
        File.CreateSymbolicLink($"{folder}/web/index", "/html/page");
        (await Apply(folder, "'./web:/html:ro', 'up:/html/up', './data/db:/db'", "up: ")).Ok();
        await Run("echo picture >/html/up/file; echo row >/db/file");
        Assert.Contains(
            "0 changed",
            (await Apply(folder, "'./web:/html:ro', 'up:/html/up', './data/db:/db'", "up: ")).Ok().Out,
            StringComparison.Ordinal
        );

        await File.WriteAllTextAsync($"{folder}/web/page", "hello ");
        const string edited = "'./web:/html:ro', 'uploads:/html/up', './data:/all:ro'";
        (await Apply(folder, edited, "uploads: { name: docker_up }")).Ok();
        Assert.Equal("hello picture\nrow\n", await Run("test -s /html/logo.png && cat /html/index /html/up/file /all/db/file"));

        Directory.CreateDirectory($"{other}/pg");
        await File.WriteAllTextAsync($"{other}/pg/PG_VERSION", "16");
        var stopped = await Apply(other, "'./pg:/db'", "");
        Assert.Equal(1, stopped.ExitCode);
        Assert.Contains("./pg", stopped.Error, StringComparison.Ordinal);
        Assert.Contains(
            $"last applied from {folder}",
            (await Apply(other, "'./pg:/db'", "", "--without-data")).Ok().Error,
            StringComparison.Ordinal
        );

        async Task<CommandResult> Apply(string from, string mounts, string volumes, params string[] more)
        {
            await File.WriteAllTextAsync(
                $"{from}/compose.yaml",
                $"services:\n  web: {{ image: 'localhost/tiny:1', restart: always, stop_grace_period: 100ms, volumes: [{mounts}] }}\nvolumes: {{ {volumes} }}\nx-pryvd: {{ update: {{ healthy_for: 1s }} }}\n"
            );
            return await Nodes[0].Cli(["component", "apply", $"{from}/compose.yaml", "--yes", "--timeout", "120s", .. more]);
        }

        async Task<string> Run(string script) =>
            (await PryvdProgram.RunAsync(["--socket", Nodes[0].Socket, "exec", "docker/web", "sh", "-c", script])).Ok().Out;
    }

    private async Task<ContainerEngine> StartAsync()
    {
        var podman = Own(ContainerEngine.New());
        await Nodes.FormAsync(
            new Habitat { Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = podman.Socket } }
        );
        TinyImage.Write(Nodes[0].PathOf("tiny.tar"), "localhost/tiny:1");
        podman.Run("load", "-i", Nodes[0].PathOf("tiny.tar"));
        return podman;
    }

    private async Task ApplyAsync(string folder, string password, params string[] services)
    {
        await File.WriteAllTextAsync($"{folder}/.env", $"DB_PASSWORD={password}\n");
        await File.WriteAllTextAsync(
            $"{folder}/compose.yaml",
            $"services:\n{string.Concat(services.Select(name => $"  {name}: {Service.Replace("SOURCE", $"./{name}/data", StringComparison.Ordinal)}\n"))}"
        );
        (await Nodes[0].Cli("component", "apply", $"{folder}/compose.yaml", "--yes", "--timeout", "60s")).Ok();
    }

    /// <summary>Returns the values that a service's program wrote at each start.</summary>
    private string RecordedValues(string home) =>
        string.Join(' ', File.ReadAllLines(Path.Combine(Nodes[0].DataDir, "homes", home, "seen")));
}

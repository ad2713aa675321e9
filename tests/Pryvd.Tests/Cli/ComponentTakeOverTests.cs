using Pryv.V1;
using Pryvd.Tests.Identity;
using Pryvd.Tests.Operations;
using Pryvd.Tests.Outside;

namespace Pryvd.Tests.Cli;

public sealed class ComponentTakeOverTests
{
    [ProgramFact("sh", asRoot: true)]
    public async Task A_file_that_is_not_a_compose_project_is_rejected_with_the_import_command()
    {
        await AssertRejected(
            "[Unit]\nDescription=An app\n[Service]\nExecStart=/bin/app\n",
            "is a systemd unit, and only compose projects can be taken over"
        );
        await AssertRejected("0 3 * * * /bin/app\n", "is a crontab, and only compose projects can be taken over");
    }

    /// <summary>sudo drops the variables that the user exported before 'docker compose up'.</summary>
    [ProgramFact("sh", asRoot: true)]
    public async Task A_variable_that_cannot_be_recovered_from_the_containers_is_reported_before_anything_stops()
    {
        using var folder = new TemporaryFolder();
        var engineCalls = new List<string>();
        using var engine = new FakeEngine(engineCalls.Add).Add("db", environment: ["DB_PASSWORD=real"]);
        await File.WriteAllTextAsync(
            folder.In("compose.yaml"),
            "name: wiki\nservices: { db: { image: 'db:1', environment: ['DB_PASSWORD=${DB_PASSWORD}'], mem_limit: '${MEMORY}', cpus: '${CPUS:-1}' } }\n"
        );
        await using var daemon = await FakeDaemon.Started();
        daemon.On<StatusRequest>(_ => new StatusReply
        {
            State = "running",
            DataFolder = folder.In("data"),
            ContainerEngine = engine.SocketPath,
        });

        var run = await CliRun.RunAsync(daemon, "component", "take-over", folder.In("compose.yaml"), "--yes");

        Assert.Equal(1, run.ExitCode);
        Assert.Contains("error: MEMORY has no value here", run.Error.ToString(), StringComparison.Ordinal);
        Assert.Contains("'sudo --preserve-env=MEMORY'", run.Error.ToString(), StringComparison.Ordinal);
        Assert.Empty(engineCalls);
    }

    private static async Task AssertRejected(string text, string expected)
    {
        using var folder = new TemporaryFolder();
        await File.WriteAllTextAsync(folder.In("given"), text);
        await using var daemon = await FakeDaemon.Started();
        daemon.On<StatusRequest>(_ => new StatusReply { State = "running", DataFolder = folder.In("data") });

        var run = await CliRun.RunAsync(daemon, "component", "take-over", folder.In("given"));

        Assert.Equal(1, run.ExitCode);
        Assert.Contains(expected, run.Error.ToString(), StringComparison.Ordinal);
        Assert.Contains($"'pryvd component import {folder.In("given")}'", run.Error.ToString(), StringComparison.Ordinal);
    }
}

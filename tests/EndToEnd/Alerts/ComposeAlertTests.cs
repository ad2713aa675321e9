using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers.Containers;
using Xunit.Abstractions;

namespace EndToEnd.Alerts;

/// <summary>V7: a compose project is started again after a component has replaced it.</summary>
[Trait("Length", "Long")]
public sealed class ComposeAlertTests(ITestOutputHelper output) : AlertClusterTest(output)
{
    private const string Wiki = """
        component: wiki
        update: { healthy_for: 0s }
        parts:
          db:
            image: localhost/tiny:1
            command: [sleep, '1000000']
            data: { files: /db }
            network: node
            stop: { grace: 100ms }
        """;

    [ContainerFact]
    public async Task V7_a_compose_project_that_runs_again_is_reported_until_it_is_stopped()
    {
        var engine = Own(ContainerEngine.New());
        var node = Nodes.Add(
            habitat: new Habitat { Environment = new Dictionary<string, string> { ["PRYVD_CONTAINER_ENGINE"] = engine.Socket } }
        );
        await FormWithObserversAsync();
        TinyImage.Write(node.PathOf("tiny.tar"), "localhost/tiny:1");
        engine.Run("load", "-i", node.PathOf("tiny.tar"));
        engine.Run(
            "run",
            "--detach",
            "--name=db",
            "--network=host",
            "--stop-timeout=1",
            "--volume=wiki_files:/db",
            "--label=com.docker.compose.project=wiki",
            "--label=com.docker.compose.service=db",
            "localhost/tiny:1",
            "sleep",
            "1000000"
        );
        await File.WriteAllTextAsync(node.PathOf("wiki.yaml"), Wiki);
        (await node.Cli("component", "take-over", node.PathOf("wiki.yaml"), "--yes", "--timeout", "3m")).Ok();

        await FollowTogetherAsync(
            new ExpectedAlert("compose_project_restarted", "machine", "node/n1")
            {
                Cause = () => Task.Run(() => engine.Run("start", "db")),
                Fix = () => Task.Run(() => engine.Run("stop", "db")),
            }
        );
    }
}

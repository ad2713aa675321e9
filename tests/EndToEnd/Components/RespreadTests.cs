using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

[Trait("Length", "Long")]
public sealed class RespreadTests(ITestOutputHelper output) : ClusterTest(output)
{
    [Fact]
    public async Task Stateless_instances_spread_out_again_when_a_node_returns()
    {
        await Nodes.FormThreeAsync();
        var file = Nodes[0].PathOf("web.yaml");
        await File.WriteAllTextAsync(
            file,
            "component: web\ncount: 3\nhome: anywhere\nexclusive: false\ncommand: [sleep, '1000']\nupdate: { healthy_for: 1s }\n"
        );
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--timeout", "60s")).Ok();

        Nodes[2].Kill();
        await UntilHealthyOnAsync(nodes: 2);
        await Nodes[2].StartAsync();
        await UntilHealthyOnAsync(nodes: 3);
    }

    private Task<TimeSpan> UntilHealthyOnAsync(int nodes) =>
        Until.Holds(
            $"all instances are healthy on {nodes} nodes",
            async () =>
            {
                var shown = await Nodes[0].CliJson("component", "show", "web");
                if (shown.ExitCode != 0)
                {
                    return false;
                }

                var instances = shown.Json.GetProperty("component").GetProperty("instances").EnumerateArray().ToList();
                return instances.TrueForAll(instance => instance.GetProperty("state").GetString() == "healthy")
                    && instances.DistinctBy(instance => instance.GetProperty("node").GetString()).Count() == nodes;
            },
            TimeSpan.FromSeconds(120)
        );
}

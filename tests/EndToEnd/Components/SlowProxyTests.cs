using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>A proxy on another node needs three seconds to load a new list of targets.</summary>
public sealed class SlowProxyTests(ITestOutputHelper output) : ClusterTest(output)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    private string LoadedTargets => Nodes[0].PathOf("loaded");

    private string TargetsAtStop => Nodes[0].PathOf("at-stop");

    [Fact]
    [Trait("requirement", "T2")]
    public async Task T2_an_instance_gets_its_stop_signal_only_after_the_proxy_has_dropped_it()
    {
        await Nodes.FormThreeAsync();
        await ApplyAsync(
            $$$"""
            component: proxy
            command: [sh, -c, 'cp $PRYVD_FILES/targets {{{LoadedTargets}}}; exec sleep 100000']
            constraints: [{ tag: node, is: n2 }]
            files:
              - path: targets
                template: "targets:{% for route in routes %}{% for target in route.targets %} {{ target.instance }}{% endfor %}{% endfor %}"
                on_change: { command: [sh, -c, 'targets=$(cat $PRYVD_FILES/targets); sleep 3; echo $targets > {{{LoadedTargets}}}'] }
            """
        );
        await ApplyAsync(
            $$"""
            component: web
            command: [sh, -c, 'trap "cp {{LoadedTargets}} {{TargetsAtStop}}; exit" TERM; while :; do sleep 0.1; done']
            constraints: [{ tag: node, is: n3 }]
            ports: { http: {} }
            routes: { web.example: http }
            """
        );

        foreach (var verb in new[] { "restart", "stop" })
        {
            await Until.Holds(
                "the proxy sends requests to the instance",
                async () => (await File.ReadAllTextAsync(LoadedTargets)).Trim() == "targets: web/0",
                Timeout
            );
            File.Delete(TargetsAtStop);

            (await Nodes[0].Cli("component", verb, "web", "--yes", "--timeout", "90s")).Ok();

            Assert.Equal("targets:", (await File.ReadAllTextAsync(TargetsAtStop)).Trim());
        }
    }

    private async Task ApplyAsync(string yaml)
    {
        var path = Nodes[0].PathOf("component.yaml");
        await File.WriteAllTextAsync(path, yaml);
        (await Nodes[0].Cli("component", "apply", path, "--yes", "--timeout", "90s")).Ok();
    }
}

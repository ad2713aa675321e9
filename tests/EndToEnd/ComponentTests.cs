using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd;

/// <summary>R1, R5, O5: component files through the command line of a real daemon.</summary>
public sealed class ComponentTests(ITestOutputHelper output) : ClusterTest(output)
{
    [Fact]
    [Trait("requirement", "R1")]
    [Trait("requirement", "R5")]
    public async Task R1_R5_files_are_applied_listed_changed_and_deleted()
    {
        await Nodes.FormOneAsync();
        var node = Nodes[0];
        var file = Write(
            node,
            "two.yaml",
            "component: sleeper\ncommand: [/bin/sleep, \"1000\"]\ncount: 0\n---\ncomponent: other\ncommand: [/bin/true]\ncount: 0\n"
        );

        var applied = (await node.CliJson("component", "apply", file, "--yes", "--detach")).Ok().Json;
        Assert.Equal(
            ["new", "new"],
            applied.GetProperty("components").EnumerateArray().Select(item => item.GetProperty("change").GetString())
        );
        Assert.Contains("sleeper", (await node.Cli("component", "list")).Ok().Out, StringComparison.Ordinal);
        var again = (await node.CliJson("component", "apply", file, "--yes", "--detach")).Ok().Json;
        Assert.Equal(
            ["unchanged", "unchanged"],
            again.GetProperty("components").EnumerateArray().Select(item => item.GetProperty("change").GetString())
        );

        var changed = Write(node, "one.yaml", "component: sleeper\ncommand: [/bin/sleep, \"2000\"]\ncount: 0\n");
        (await node.Cli("component", "apply", changed, "--yes", "--detach", "--if-version", "7")).Refused(5, "version 1");
        Assert.Contains(
            "command: ",
            (await node.Cli("component", "apply", changed, "--yes", "--if-version", "1")).Ok().Out,
            StringComparison.Ordinal
        );
        Assert.Equal(
            2,
            (await node.CliJson("component", "show", "sleeper"))
                .Ok()
                .Json.GetProperty("component")
                .GetProperty("version")
                .GetInt64()
        );

        (await node.Cli("component", "stop", "sleeper")).Ok();
        Assert.Contains("stopped", (await node.Cli("component", "list")).Ok().Out, StringComparison.Ordinal);
        (await node.Cli("component", "delete", "sleeper")).Refused(2, "--yes");
        (await node.Cli("component", "delete", "sleeper", "--yes")).Ok();
        (await node.Cli("component", "show", "sleeper")).Refused(4, "sleeper");
        Assert.Contains("component.removed", (await node.Cli("event", "list")).Ok().Out, StringComparison.Ordinal);
        (await node.Cli("route", "list")).Ok();
    }

    [Fact]
    [Trait("requirement", "R5")]
    public async Task R5_a_component_is_scaled_and_keeps_the_rest_of_its_spec()
    {
        await Nodes.FormOneAsync();
        var node = Nodes[0];
        (
            await node.Cli(
                "component",
                "apply",
                Write(node, "one.yaml", "component: sleeper\ncommand: [/bin/sleep, \"1000\"]\npriority: 70\ncount: 0\n"),
                "--yes"
            )
        ).Ok();

        Assert.Contains(
            "sleeper has 2 instances now; all are healthy.",
            (await node.Cli("component", "scale", "sleeper=2")).Ok().Out,
            StringComparison.Ordinal
        );
        var component = (await node.CliJson("component", "show", "sleeper")).Ok().Json.GetProperty("component");
        Assert.Equal(
            (2, 2, 70),
            (
                component.GetProperty("instances").GetArrayLength(),
                component.GetProperty("spec").GetProperty("count").GetInt32(),
                component.GetProperty("spec").GetProperty("priority").GetInt32()
            )
        );
        (await node.Cli("component", "scale", "sleeper=1001")).Refused(1, "0 to 1000");
        (await node.Cli("component", "scale", "nobody=1")).Refused(4, "nobody");
        (await node.Cli("component", "scale", "sleeper/0=1")).Refused(1, "specify its component, sleeper");
        (await node.Cli("scale", "sleeper=0")).Ok();
    }

    [Fact]
    [Trait("requirement", "R1")]
    public async Task R1_errors_in_a_file_are_reported_with_their_position_and_change_nothing()
    {
        await Nodes.FormOneAsync();
        var node = Nodes[0];
        var before = (await node.CliJson("component", "list")).Ok().Json.GetProperty("components").GetArrayLength();
        var bad = Write(
            node,
            "bad.yaml",
            "component: core\ncomand: [./core]\nartifact: core.tar.gz\n---\ncomponent: b\ncommand: [x]\nports: { http: 99999 }\n"
        );

        (await node.Cli("component", "apply", bad, "--yes")).Refused(
            1,
            "bad.yaml:2:1",
            "Did you mean 'command'?",
            "bad.yaml:7:16"
        );
        (await node.Cli("component", "plan", bad)).Refused(255, "bad.yaml:2:1");
        (await node.Cli("component", "plan", node.PathOf("none.yaml"))).Refused(255, "There is no file");
        (await node.Cli("component", "apply", Write(node, "empty.yaml", "# nothing\n"), "--yes")).Refused(1, "no component");
        (
            await node.Cli(
                "component",
                "apply",
                Write(node, "missing.yaml", "component: a\ncommand: [./a]\nartifact: a.zip\n"),
                "--yes"
            )
        ).Refused(1, "missing.yaml:3:1", "a.zip");
        (await node.Cli("component", "apply")).Refused(2);
        (await node.Cli("component", "restart", "nobody/0")).Refused(4, "nobody");
        (await node.Cli("component", "explain", "nobody")).Refused(1, "component/number");
        Assert.Equal(before, (await node.CliJson("component", "list")).Ok().Json.GetProperty("components").GetArrayLength());
    }

    /// <summary>
    /// Invariant 6: a plan or an explanation reflects every write that was acknowledged before it was requested.
    /// </summary>
    [Fact]
    [Trait("requirement", "R5")]
    public async Task R5_a_plan_reflects_what_was_applied_right_before_it()
    {
        await Nodes.FormOneAsync();
        var components = Nodes[0].Components;
        for (var count = 1; count <= 50; count++)
        {
            var file = new Pryv.V1.ComponentFile
            {
                Name = "x.yaml",
                Yaml = $"component: sleeper{count}\ncommand: [/bin/sleep, \"1000\"]\ncount: 0\n",
            };
            await components.ApplyComponentsAsync(new Pryv.V1.ApplyComponentsRequest { Files = { file } });
            var plan = await components.PlanComponentsAsync(new Pryv.V1.PlanComponentsRequest { Files = { file } });
            Assert.Equal("unchanged", plan.Components[0].Change);
        }
    }

    private static string Write(Node node, string name, string text)
    {
        var path = node.PathOf(name);
        File.WriteAllText(path, text);
        return path;
    }
}

using System.Text.Json;
using EndToEnd.Harness;
using Pryvd.Tests.Agent.Drivers;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>
/// S3: users and instances are moved off a busy machine, and the reason is shown everywhere. Each daemon reads its machine's load
/// from a file that the test controls.
/// </summary>
public sealed class ReliefTests(ITestOutputHelper output) : ClusterTest(output)
{
    /// <summary>Gives each daemon its own /proc/loadavg, backed by a file next to its data folder.</summary>
    private static readonly Habitat Machine = new()
    {
        CommandPrefix =
        [
            "/usr/bin/unshare",
            "--mount",
            "/bin/sh",
            "-c",
            "load=${4%/data}/load; echo 0.1 >$load; mount --bind $load /proc/loadavg; exec \"$@\"",
            "sh",
        ],
    };

    /// <summary>
    /// A node must be short of resources for a minute before a user is moved, and an instance is moved a minute after that.
    /// </summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(5);

    private const string StatefulYaml = """
        component: keeper
        count: 2
        command: [/bin/sh, -c, 'exec sleep 100000']
        home: move
        hooks:
          freeze: [/bin/true]
          thaw: [/bin/true]
          export: [/bin/sh, -c, 'cat "$PRYVD_DATA/user-$PRYVD_USER"']
          import: [/bin/sh, -c, 'cat >"$PRYVD_DATA/user-$PRYVD_USER"']
          delete: [/bin/sh, -c, 'rm -f "$PRYVD_DATA/user-$PRYVD_USER"']
        """;

    [RootFact]
    [Trait("requirement", "S3")]
    [Trait("Length", "Long")]
    public async Task S3_a_user_and_an_instance_leave_a_busy_machine_and_the_reason_is_shown()
    {
        await Nodes.FormAsync(Machine, Machine, Machine);
        await File.WriteAllTextAsync(Nodes[0].PathOf("keeper.yaml"), StatefulYaml);
        (await Nodes[0].Cli("component", "apply", Nodes[0].PathOf("keeper.yaml"), "--yes")).Ok();
        var busy = Nodes.Nodes.Single(node => Directory.Exists(HomeOf(node, 0)));
        await File.WriteAllTextAsync(Path.Combine(HomeOf(busy, 0), "user-ana"), "all of it");
        (await Nodes[0].Cli("user", "add", "ana", "--to", "keeper/0")).Ok();

        await File.WriteAllTextAsync(busy.PathOf("load"), "99.0\n");
        var reason = $"node {busy.Name} is short of resources: its score is 10 of 100; node ";
        await Until.Holds(
            "the plans say what would move",
            async () =>
                (await PlannedAsync("node")).Contains(reason, StringComparison.Ordinal)
                && (await PlannedAsync("user")).Contains(reason, StringComparison.Ordinal),
            Timeout
        );
        Assert.Empty((await Nodes[0].CliJson("job", "list")).Ok().Json.GetProperty("jobs").EnumerateArray());

        (await Nodes[0].Cli("var", "set", "pryvd.users.moves_per_hour=1", "pryvd.instances.moves_per_hour=1")).Ok();
        await Until.Holds(
            "the user has moved",
            async () => (await Nodes[0].CliJson("user", "show", "ana")).Ok().Out.Contains("keeper/1", StringComparison.Ordinal),
            Timeout
        );
        Assert.Contains(Nodes.Nodes, node => File.Exists(Path.Combine(HomeOf(node, 1), "user-ana")));
        await Until.Holds(
            "the instance has moved",
            () => Task.FromResult(Nodes.Others(busy).Any(node => Directory.Exists(HomeOf(node, 0)))),
            Timeout
        );
        await Until.Holds("it runs", async () => (await ShownAsync()).GetProperty("state").GetString() == "healthy", Timeout);
        Assert.All(new[] { "user-move", "move" }, kind =>
            Assert.Contains(Jobs(kind), job => job.GetProperty("cause").GetString()!.Contains(reason, StringComparison.Ordinal))
        );
        Assert.Contains(reason, (await Nodes[0].Cli("component", "explain", "keeper/0")).Ok().Out, StringComparison.Ordinal);
        Assert.Contains(reason, (await Nodes[0].CliJson("event", "list")).Ok().Out, StringComparison.Ordinal);

        IEnumerable<JsonElement> Jobs(string kind) =>
            Nodes[0]
                .CliJson("job", "list")
                .Result.Json.GetProperty("jobs")
                .EnumerateArray()
                .Where(job => job.GetProperty("kind").GetString() == kind);
    }

    private async Task<string> PlannedAsync(string what) => (await Nodes[0].Cli(what, "plan")).Ok().Out;

    private async Task<JsonElement> ShownAsync() =>
        (await Nodes[0].CliJson("component", "show", "keeper"))
            .Ok()
            .Json.GetProperty("component")
            .GetProperty("instances")
            .EnumerateArray()
            .Single(item => item.GetProperty("id").GetString() == "keeper/0");

    private static string HomeOf(Node node, int ordinal) => Path.Combine(node.DataDir, "homes", "keeper", $"{ordinal}");
}

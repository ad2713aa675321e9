using System.Globalization;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Components;

/// <summary>V3: two datacenters, of which one has a log collector.</summary>
[Trait("Category", "Net")]
public sealed class LogCollectingTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const int FloodBytes = 8_000_000;
    private const int MaxCrossDatacenterBytes = 2_000_000;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    [LabFact("ip", "nft")]
    [Trait("requirement", "V3")]
    public async Task V3_lines_are_found_in_their_datacenter_after_crashes_and_none_reaches_another()
    {
        await FormAsync();

        // The shell computes the marker strings, so that they appear only in the output and not in the component files, which
        // every node has.
        await ApplyAsync(
            "counter",
            "a",
            "echo mark-$((1000*1000)); i=0; while :; do echo count $i; i=$((i+1)); sleep 0.05; done"
        );
        var before = Received(Nodes[2]);
        await ApplyAsync(
            "flood",
            "a",
            $"yes mark-$((1000*1000)) {new string('x', 200)} | head -c {FloodBytes}; echo flood-$((1000*1000)); exec sleep 100000"
        );
        await WaitUntilFoundAsync(Nodes[0], "flood-1000000", "flood");
        Assert.InRange(Received(Nodes[2]) - before, 0, MaxCrossDatacenterBytes);

        foreach (var node in new[] { Nodes[0], Nodes[1] })
        {
            node.Kill();
            await node.StartAsync();
        }

        await WaitUntilFoundAsync(Nodes[0], $"count {await LastAsync() + 20}", "counter");
        var counted = (await NumbersAsync()).ToList();
        Assert.Equal(Enumerable.Range(0, counted.Count), counted);

        Assert.Contains(FilesWith(Nodes[0], "mark-1000000"), file => file.Contains("/collected/", StringComparison.Ordinal));
        Assert.Empty(FilesWith(Nodes[2], "mark-1000000"));
        (await Nodes[2].Cli("logs", "--search")).Refused(5, "No node of datacenter b collects logs");

        await ApplyAsync("elsewhere", "b", "echo there-$((1000*1000)); exec sleep 100000");
        (await Nodes[0].Cli("var", "set", "pryvd.logs.send_to=a")).Ok();
        await WaitUntilFoundAsync(Nodes[0], "there-1000000", "elsewhere");
        await WaitUntilFoundAsync(Nodes[2], "there-1000000", "elsewhere");
        Assert.Equal("", (await Nodes[2].Cli("logs", "--search", "counter")).Ok().Out);

        // Logs that a node collected can still be searched after it loses the duty.
        (await Nodes[1].Cli("node", "tag", "n1", "duty.logs=no")).Ok();
        (await Nodes[1].Cli("node", "tag", "n2", "duty.logs=yes")).Ok();
        await WaitUntilFoundAsync(Nodes[1], "flood-1000000", "flood");
    }

    private async Task FormAsync()
    {
        var network = Own(new LabNetwork(3));
        await Nodes.FormAsync([
            .. network.Habitats.Select(
                (habitat, i) =>
                    habitat with
                    {
                        Environment = new Dictionary<string, string>
                        {
                            ["PRYVD_DATACENTER"] = i < 2 ? "a" : "b",
                            ["PRYVD_DUTIES"] = i == 0 ? "manager,worker,logs" : "manager,worker",
                        },
                    }
            ),
        ]);
    }

    private async Task ApplyAsync(string name, string datacenter, string script)
    {
        var file = Nodes[0].PathOf($"{name}.yaml");
        await File.WriteAllTextAsync(
            file,
            $"component: {name}\ncommand: [/bin/sh, -c, \"{script}\"]\nconstraints: [{{ tag: datacenter, is: {datacenter} }}]\n"
        );
        (await Nodes[0].Cli("component", "apply", file, "--yes", "--detach")).Ok();
    }

    private async Task WaitUntilFoundAsync(Node node, string text, string component) =>
        Measured(
            $"{text} is found",
            await Until.Holds(
                $"{node.Name} finds '{text}'",
                async () =>
                    (await node.Cli("logs", "--search", component, "--grep", text)).Out.Contains(text, StringComparison.Ordinal),
                Timeout
            )
        );

    private async Task<IEnumerable<int>> NumbersAsync() =>
        (await Nodes[0].Cli("logs", "--search", "counter", "--grep", "count ", "-n", "0"))
            .Ok()
            .Out.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => int.Parse(line[(line.LastIndexOf(' ') + 1)..], CultureInfo.InvariantCulture));

    private async Task<int> LastAsync() => (await NumbersAsync()).Last();

    /// <summary>Returns the total bytes that the node's machine has received.</summary>
    private static long Received(Node node) =>
        File.ReadLines($"/proc/{node.ProcessId}/net/dev")
            .Skip(2)
            .Select(line => line.Split([' ', ':'], StringSplitOptions.RemoveEmptyEntries))
            .Where(fields => fields[0] != "lo")
            .Sum(fields => long.Parse(fields[1], CultureInfo.InvariantCulture));

    private static IEnumerable<string> FilesWith(Node node, string text) =>
        Shell.TryRun("grep", "-rlF", "--", text, node.DataDir).Text.Split('\n', StringSplitOptions.RemoveEmptyEntries);
}

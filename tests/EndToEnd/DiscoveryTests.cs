using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd;

/// <summary>
/// O1, M10: machines are discovered, can only join with a token, and stay in the cluster when their discovery source disappears.
/// </summary>
public sealed class DiscoveryTests(ITestOutputHelper output) : ClusterTest(output)
{
    [Fact]
    [Trait("requirement", "O1")]
    [Trait("requirement", "M10")]
    public async Task O1_M10_a_machine_of_a_list_joins_with_a_token_and_stays_when_the_list_is_gone()
    {
        await Nodes.FormOneAsync();
        await Nodes.StartAsync();
        var (first, second) = (Nodes[0], Nodes[1]);
        var list = first.PathOf("machines");
        await File.WriteAllTextAsync(list, "n1\r\nn2 127.0.0.2 disk=ssd  # the new one\r\n");
        (
            await first.Cli(
                "var",
                "set",
                $$"""pryvd.discovery.hosts={"file": "{{list}}", "every": "1s"}""",
                """pryvd.discovery.cmdb={"command": ["/bin/echo", "n3 127.0.0.3"], "every": "1s"}"""
            )
        ).Ok();
        await Until.Holds("both are discovered", async () => await Discovered(first) is ["n2 hosts", "n3 cmdb"]);

        var output = (await first.Cli("node", "commission", "n2", "--group", "db")).Ok().Out;
        Assert.Contains("run on n2 (127.0.0.2) 'pryvd join ", output, StringComparison.Ordinal);
        (await second.JoinAsync(first, await TestCluster.TokenAsync(first))).Ok();
        await Until.Holds("n2 is ready, with what its list said of it", async () =>
            (await first.Cli("node", "list"))
                .Ok()
                .Out.Split('\n')
                .Any(line =>
                    line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is ["n2", "ready", _, _, "db", _, var tags, ..]
                    && tags.Split(',').Contains("disk=ssd")
                )
        );

        File.Delete(list);
        await Until.Holds("the list is missed", async () =>
            (await second.StatusAsync()).Notices.Any(notice => notice.StartsWith("Source hosts", StringComparison.Ordinal))
        );
        Assert.Equal(["n3 cmdb"], await Discovered(second));
        Assert.All((await second.CliJson("node", "list")).Ok().Json.GetProperty("nodes").EnumerateArray(), node =>
            Assert.Equal("ready", node.GetProperty("state").GetString())
        );
        await Nodes.SameDigestAsync();
    }

    private static async Task<string[]> Discovered(Node node) =>
        [
            .. (await node.CliJson("node", "list"))
                .Ok()
                .Json.GetProperty("machines")
                .EnumerateArray()
                .Select(machine => $"{machine.GetProperty("name")} {machine.GetProperty("source")}"),
        ];
}

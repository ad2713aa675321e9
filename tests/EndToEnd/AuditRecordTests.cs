using System.Text.Json;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd;

public sealed class AuditRecordTests(ITestOutputHelper output) : ClusterTest(output)
{
    [Fact]
    [Trait("requirement", "V4")]
    public async Task V4_records_survive_a_lost_node_a_crash_without_quorum_and_the_restore_of_a_snapshot()
    {
        await Nodes.FormThreeAsync();
        var (first, second, lost) = (Nodes[0], Nodes[1], Nodes[2]);
        var version = (await first.StatusAsync()).ClusterVersion;
        (await lost.CliWithInput("hidden", "var", "set", "--secret", "api_key=-")).Ok();
        (await lost.Cli("var", "get", "api_key", "--reveal")).Ok();
        await WaitForRevealsAsync(first, "n3");
        await WaitForRevealsAsync(second, "n3");
        lost.Kill();
        Assert.Equal(version, (await first.StatusAsync()).ClusterVersion);

        var queue = Path.Combine(second.DataDir, "audit-queue");
        await Until.Holds("the queued records are in the state", () => Task.FromResult(!File.Exists(queue)));
        await Nodes.SameDigestAsync();
        first.Kill();
        (await second.Cli("var", "get", "api_key", "--reveal", "--stale")).Ok();
        await Until.Holds("the record is on disk", () => Task.FromResult(File.Exists(queue)));
        second.Kill();
        await second.StartAsync();
        await WaitForRevealsAsync(second, "n3", "n2");
        await first.StartAsync();
        await WaitForRevealsAsync(first, "n3", "n2");

        var (snapshot, key) = (first.PathOf("snapshot"), first.PathOf("recovery.key"));
        (await first.Cli("snapshot", "save", snapshot)).Ok();
        Assert.Single(await RecordsAsync(first, "exported"));
        Output.WriteLine((await first.Cli("audit")).Ok().Out);
        File.Copy(Path.Combine(first.DataDir, "recovery.key"), key);
        first.Kill();
        second.Kill();
        first.Wipe(keepIdentity: false);
        string[] target = ["--data-dir", first.DataDir, "--name", "n1"];
        (await first.Cli(["snapshot", "restore", snapshot, "--recovery-key", key, .. target, "--yes"])).Ok();
        await first.StartAsync();
        await WaitForRevealsAsync(first, "n3", "n2");
    }

    private static Task<TimeSpan> WaitForRevealsAsync(Node node, params string[] nodes) =>
        Until.Holds($"{node.Name} lists the reveals on {string.Join(", ", nodes)}", async () =>
            (await RecordsAsync(node, "revealed")).Select(record => $"{record.GetProperty("node")}").SequenceEqual(nodes)
        );

    private static async Task<List<JsonElement>> RecordsAsync(Node node, string kind) =>
        [.. (await node.CliJson("audit", "--kind", kind, "--stale")).Ok().Json.GetProperty("records").EnumerateArray()];
}

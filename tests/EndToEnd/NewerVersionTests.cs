using EndToEnd.Harness;
using Google.Protobuf;
using Pryv.Consensus;
using Pryv.Consensus.Log;
using Pryv.Internal.V1;
using Xunit.Abstractions;

namespace EndToEnd;

/// <summary>M13: a daemon of this build finds a command that a newer version wrote.</summary>
public sealed class NewerVersionTests(ITestOutputHelper output) : ClusterTest(output)
{
    [Fact]
    [Trait("requirement", "M13")]
    public async Task M13_a_node_stops_applying_at_a_command_of_a_newer_version_and_reports_it_without_damage()
    {
        await Nodes.FormThreeAsync();
        await Task.WhenAll(Nodes.Nodes.Select(TestCluster.StartRecordedAsync));
        (await Nodes[0].Cli("var", "set", "before=1")).Ok();
        var before = await Nodes.SameDigestAsync();
        foreach (var node in Nodes.Nodes)
        {
            node.Kill();
        }

        foreach (var node in Nodes.Nodes)
        {
            AppendFromTheFuture(node);
        }

        await Task.WhenAll(Nodes.Nodes.Select(n => n.StartAsync()));
        foreach (var node in Nodes.Nodes)
        {
            await Until.Holds($"{node.Name} has stopped applying", async () => await node.StatusAsync() is { State: "stopped" });
            var status = (await node.CliJson("status")).Ok().Json;
            Assert.Contains("newer version", status.GetProperty("problem").GetString());
            Assert.Contains("99", status.GetProperty("problem").GetString());
            Assert.False(status.GetProperty("quorum").GetBoolean());
            Assert.Equal(before.Digest, (await node.DigestAsync()).Digest);
            (await node.Cli("var", "set", "x=1", "--timeout", "2s")).Refused(5, "newer version");
            var stale = (await node.CliJson("var", "get", "before", "--stale")).Ok().Json;
            Assert.NotEqual(0, AgeOf(stale));
            Assert.Equal(0, await node.TerminateAsync());
        }
    }

    /// <summary>
    /// Simulates a newer leader that replicated and committed one more command, after which all nodes crashed before applying it.
    /// </summary>
    private static void AppendFromTheFuture(Node node)
    {
        using var log = DurableLog.Open(new LibcDisk(Path.Combine(node.DataDir, "log")), LogOptions.Default);
        var command = new CommandEnvelope { Version = 99, SetVars = new SetVars() };
        log.Append(
            log.HardState with
            {
                Commit = log.Last.Next(),
            },
            [new Entry(log.Last.Next(), log.TermAt(log.Last), EntryKind.Command, command.ToByteArray())]
        );
        log.Flush();
    }

    /// <summary>Returns null if the age is unknown.</summary>
    private static long? AgeOf(System.Text.Json.JsonElement read) =>
        read.GetProperty("info").GetProperty("age_ms") is { ValueKind: System.Text.Json.JsonValueKind.Number } age
            ? age.GetInt64()
            : null;
}

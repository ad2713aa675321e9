using System.Text;
using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Grpc.Core;
using Pryv.V1;
using Xunit.Abstractions;
using Node = EndToEnd.Harness.Node;

namespace EndToEnd.Faults;

/// <summary>
/// Invariant 3: a node whose disk is full, fails or corrupts data stops or rejects requests, reports what failed and where, and
/// never answers from unreliable data. The other nodes continue, and the node catches up after the repair.
/// </summary>
[Trait("Category", "Faults")]
public sealed class DiskFaultTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const string Needle = "needle-in-the-database";

    /// <summary>
    /// M14: the disk of the leader, another voter or an observer runs out of space or inodes while clients write. The cluster
    /// keeps working, and the operator only has to free space.
    /// </summary>
    [LabTheory("mkfs.ext4", "mount", "dd")]
    [InlineData(0, false)]
    [InlineData(1, false)]
    [InlineData(3, false)]
    [InlineData(0, true)]
    public async Task M14_a_node_whose_disk_is_full_keeps_running_reports_it_and_recovers_when_space_is_freed(
        int number,
        bool outOfInodes
    )
    {
        // A disk is full below a thousandth of its inodes, and the daemon's temporary files can give a few back.
        var disk = Own(new LabDisk(160, outOfInodes ? 5_000 : 0));
        await Nodes.FormAsync([.. Enumerable.Range(0, 3).Select(i => i == number ? disk.Habitat : Habitat.Plain)]);
        var observer = Nodes.Add(habitat: number == 3 ? disk.Habitat : Habitat.Plain);
        await observer.StartAsync();
        (await observer.JoinAsync(Nodes[0], await TestCluster.TokenAsync(Nodes[0], "--role", "observer"))).Ok();
        var full = Nodes[number];
        await using var writers = await StartWritersOnOthersAsync(full);
        if (outOfInodes)
        {
            disk.LeaveInodes(0);
        }
        else
        {
            disk.Fill();
        }

        await Until.Holds("all nodes say that its disk is full", async () =>
        {
            foreach (var node in Nodes.Nodes)
            {
                if (!(await node.Cli("status")).Out.Contains($"disk of {full.Name} is full", StringComparison.Ordinal))
                {
                    return false;
                }
            }

            return true;
        });
        await Until.Holds("another node leads", async () => await Nodes.LeaderAsync() != full);
        await writers.MoreAsync(3_000);

        // An operator who is investigating the problem may restart the daemon while the disk is still full.
        await full.TerminateAsync();
        await full.StartAsync();
        await writers.MoreAsync(300);
        var status = (await Nodes.Others(full).First().Cli("status")).Out;
        Assert.DoesNotContain("dead", status, StringComparison.Ordinal);

        disk.FreeSpace();
        await Until.Holds("status no longer mentions the disk", async () =>
            !(await full.Cli("status")).Out.Contains("disk of", StringComparison.Ordinal)
        );
        await writers.StopAsync();
        await Nodes.SameDigestAsync();
        await writers.VerifyOnAsync(full);
    }

    [LabFact("gcc")]
    public async Task M14_a_leader_whose_disk_is_slow_hands_over_and_reports_why()
    {
        var flushes = Own(new FailingFlushes());
        await Nodes.FormAsync(flushes.Habitat, Habitat.Plain, Habitat.Plain);
        await using var writers = await StartWritersOnOthersAsync(Nodes[0]);
        flushes.Slow("/log/");
        await Until.Holds("another node leads", async () => await Nodes.LeaderAsync() != Nodes[0]);
        await Until.Holds("another node says why", async () =>
            (await Nodes[1].Cli("status")).Out.Contains($"disk of {Nodes[0].Name} is slow", StringComparison.Ordinal)
        );
        await writers.MoreAsync(300);

        flushes.Repair();
        await CaughtUpAsync(Nodes[0], writers);
    }

    [LabTheory("gcc")]
    [InlineData("/log/", "Input/output error")]
    [InlineData("/state-", "state-")]
    public async Task Invariant_3_a_leader_whose_flush_fails_stops_and_comes_back_when_the_disk_is_repaired(
        string files,
        string expectedTexts
    )
    {
        var flushes = Own(new FailingFlushes());
        await Nodes.FormAsync(flushes.Habitat, Habitat.Plain, Habitat.Plain);
        await using var writers = await StartWritersOnOthersAsync(Nodes[0]);
        flushes.Fail(files);
        await WriteMuchAsync(through: Nodes[1], until: () => Nodes[0].HasCrashed);
        await StopsAsync(Nodes[0], expectedTexts);
        await writers.MoreAsync(300);

        flushes.Repair();
        await CatchesUpAsync(Nodes[0], writers);
    }

    /// <summary>Flushes neither fail nor return. If the node kept leading, no write would ever be answered.</summary>
    [LabFact("gcc")]
    public async Task Invariant_3_a_leader_whose_disk_hangs_is_replaced_and_catches_up_when_the_disk_recovers()
    {
        var flushes = Own(new FailingFlushes());
        await Nodes.FormAsync(flushes.Habitat, Habitat.Plain, Habitat.Plain);
        await using var writers = await StartWritersOnOthersAsync(Nodes[0]);
        Assert.Equal(Nodes[0], await Nodes.LeaderAsync());
        flushes.Hang("/log/");
        Measured(
            "disk hangs to another leader",
            await Until.Holds("another node leads", async () => await Nodes.LeaderAsync() != Nodes[0])
        );
        await writers.MoreAsync(300);

        flushes.Repair();
        await CaughtUpAsync(Nodes[0], writers);
    }

    [LabFact]
    public async Task Invariant_3_a_bit_that_flipped_in_the_log_is_reported_and_a_wiped_log_comes_back_from_the_peers()
    {
        await Nodes.FormThreeAsync();
        await using var writers = await StartWritersOnOthersAsync(Nodes[0]);
        await Nodes[0].TerminateAsync();
        var segment = Directory.GetFiles(Path.Combine(Nodes[0].DataDir, "log")).Order(StringComparer.Ordinal).First();
        Flip(segment, 9_000);
        Nodes[0].Launch();
        await StopsAsync(Nodes[0], Path.GetFileName(segment), "damaged at offset", "rejoin");
        await writers.MoreAsync(300);

        Directory.Delete(Path.Combine(Nodes[0].DataDir, "log"), recursive: true);
        await CatchesUpAsync(Nodes[0], writers);
    }

    [LabFact]
    public async Task Invariant_3_a_bit_that_flipped_in_the_database_is_reported_and_a_wiped_state_comes_back_from_the_peers()
    {
        await Nodes.FormThreeAsync();
        (await Nodes[1].Cli("var", "set", $"needle={Needle}")).Ok();
        await using var writers = await StartWritersOnOthersAsync(Nodes[0]);
        await Nodes[0].TerminateAsync();
        var database = Path.Combine(Nodes[0].DataDir, File.ReadAllText(Path.Combine(Nodes[0].DataDir, "CURRENT")).Trim());
        Flip(database, Find(database, Needle));
        Nodes[0].Launch();
        await StopsAsync(Nodes[0], Path.GetFileName(database), "fetch the state again");
        await writers.MoreAsync(300);

        Nodes[0].Wipe(keepIdentity: true);
        await CatchesUpAsync(Nodes[0], writers);
    }

    /// <summary>The state is flushed after 64 MiB of entries at the latest.</summary>
    private static async Task WriteMuchAsync(Node through, Func<bool> until)
    {
        var request = new SetVarsRequest
        {
            Vars =
            {
                new VarAssignment { Key = "filler", Json = $"\"{new string('x', 1_000_000)}\"" },
            },
        };
        for (var written = 0; written < 100 && !until(); written++)
        {
            try
            {
                await through.Vars.SetVarsAsync(request, deadline: DateTime.UtcNow + Until.DefaultTimeout);
            }
            catch (RpcException) when (until())
            {
                return;
            }
        }
    }

    private async Task<Writers> StartWritersOnOthersAsync(Node node)
    {
        var writers = new Writers(16, [.. Nodes.Others(node)]);
        await writers.MoreAsync(300);
        return writers;
    }

    /// <summary>Asserts that the daemon exits with code 1 and logs a fatal error that contains the texts.</summary>
    private async Task StopsAsync(Node node, params string[] expectedTexts)
    {
        Assert.Equal(1, await node.WaitForExitAsync());
        var fatal = node.Log.Read().LastOrDefault(line => line.Contains(" fatal ", StringComparison.Ordinal)) ?? "nothing fatal";
        Output.WriteLine($"{node.Name} said: {fatal}");
        Assert.All(expectedTexts, text => Assert.Contains(text, fatal, StringComparison.OrdinalIgnoreCase));
    }

    private async Task CatchesUpAsync(Node node, Writers writers)
    {
        await node.StartAsync();
        await CaughtUpAsync(node, writers);
    }

    private async Task CaughtUpAsync(Node node, Writers writers)
    {
        Measured("mended to all ready again", await Nodes.VotersAsync(3));
        await writers.StopAsync();
        await Nodes.SameDigestAsync();
        await writers.VerifyOnAsync(node);
    }

    private static void Flip(string path, long offset)
    {
        using var file = File.Open(path, FileMode.Open, FileAccess.ReadWrite);
        file.Position = offset;
        var flipped = (byte)(file.ReadByte() ^ 4);
        file.Position = offset;
        file.WriteByte(flipped);
    }

    private static long Find(string path, string text)
    {
        var at = File.ReadAllBytes(path).AsSpan().IndexOf(Encoding.UTF8.GetBytes(text));
        Assert.True(at > 0, $"{path} does not contain {text}");
        return at;
    }
}

using EndToEnd.Faults.Lab;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd.Faults;

/// <summary>
/// Invariant 2, M2, M3: machines lose power while clients write. All acknowledged writes survive, and the database is intact.
/// </summary>
[Trait("Category", "Faults")]
public sealed class PowerCutTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const int Clients = 16;
    private const int DiskMegabytes = 256;

    /// <summary>There is no other node to recover from, so the disk alone must keep the writes.</summary>
    [LabFact("mkfs.ext4", "mount", "sqlite3")]
    public async Task M3_a_single_node_loses_power_repeatedly()
    {
        var disk = Own(new LabDisk(DiskMegabytes));
        await Nodes.FormAsync(disk.Habitat);
        await using var writers = new Writers(Clients, Nodes[0]);
        for (var cut = 0; cut < 3; cut++)
        {
            await writers.MoreAsync(300);
            await CutAsync((Nodes[0], disk));
            await Nodes.VotersAsync(1);
        }

        await SettledAsync(writers, disk);
    }

    [LabFact("mkfs.ext4", "mount", "sqlite3")]
    public async Task M2_the_leader_of_three_loses_its_power()
    {
        var disks = await OnDisksAsync();
        await using var writers = new Writers(Clients, [.. Nodes.Nodes]);
        await writers.MoreAsync(500);
        var leader = Nodes.Nodes.ToList().IndexOf(await Nodes.LeaderAsync());
        await CutAsync((Nodes[leader], disks[leader]));
        await SettledAsync(writers, disks);
    }

    [LabFact("mkfs.ext4", "mount", "sqlite3")]
    public async Task M2_all_three_lose_their_power_at_once()
    {
        var disks = await OnDisksAsync();
        await using var writers = new Writers(Clients, [.. Nodes.Nodes]);
        await writers.MoreAsync(500);
        await CutAsync([.. Nodes.Nodes.Zip(disks)]);
        await SettledAsync(writers, disks);
    }

    private async Task<LabDisk[]> OnDisksAsync()
    {
        var disks = Enumerable.Range(0, 3).Select(_ => Own(new LabDisk(DiskMegabytes))).ToArray();
        await Nodes.FormAsync([.. disks.Select(d => d.Habitat)]);
        return disks;
    }

    private static async Task CutAsync(params (Node Node, LabDisk Disk)[] machines)
    {
        // Stop the daemons first. The kernel may report success for a flush that was in progress when the disk was cut off,
        // although its data is lost, and a machine without power could not acknowledge that write.
        foreach (var (node, _) in machines)
        {
            Signals.Send(node.ProcessId, Signals.Stop);
        }

        await Until.Holds("the daemons stand still", () =>
            Task.FromResult(machines.All(machine => IsStopped(machine.Node.ProcessId)))
        );
        foreach (var (_, disk) in machines)
        {
            disk.CutPower();
        }

        foreach (var (node, disk) in machines)
        {
            node.KillIfRunning();
            disk.Restart();
        }

        await Task.WhenAll(machines.Select(m => m.Node.StartAsync()));
    }

    /// <summary>
    /// Returns true if no thread is running or runnable. A thread that is waiting for the disk stops before it continues.
    /// </summary>
    private static bool IsStopped(int process) =>
        Directory
            .GetDirectories($"/proc/{process}/task")
            .All(thread => File.ReadAllText(Path.Combine(thread, "stat")).Split(") ")[^1][0] is 'T' or 'D' or 't');

    private async Task SettledAsync(Writers writers, params LabDisk[] disks)
    {
        await Nodes.VotersAsync(Nodes.Nodes.Count);
        await writers.MoreAsync(100);
        await writers.StopAsync();
        await Nodes.SameDigestAsync();
        foreach (var node in Nodes.Nodes)
        {
            await writers.VerifyOnAsync(node);
        }

        Assert.All(disks, disk => RequireIntact(Path.Combine(disk.Mount, "data")));
        Output.WriteLine($"{writers.Acknowledged} writes acknowledged");
    }

    private static void RequireIntact(string folder)
    {
        var database = Path.Combine(folder, File.ReadAllText(Path.Combine(folder, "CURRENT")).Trim());
        Assert.Equal("ok", Shell.Run("sqlite3", database, "PRAGMA integrity_check").Trim());
    }
}

using System.Globalization;
using EndToEnd.Faults.Lab;
using EndToEnd.Faults.Recording;
using Xunit.Abstractions;

namespace EndToEnd.Faults;

/// <summary>
/// Invariants 1, 2 and 6: kills, freezes, partitions and restarts in a seeded order, on three or five real daemons. The seed
/// determines the faults and the clients' operations, but not their interleaving. CHAOS_SEED and CHAOS_MINUTES configure the run;
/// make chaos sets them.
/// </summary>
[Trait("Category", "Faults")]
public sealed class ChaosTests(ITestOutputHelper output) : ClusterTest(output)
{
    private static readonly int Seed = int.Parse(Setting("CHAOS_SEED", "1"), CultureInfo.InvariantCulture);
    private static readonly TimeSpan Time = TimeSpan.FromMinutes(
        double.Parse(Setting("CHAOS_MINUTES", "0.5"), CultureInfo.InvariantCulture)
    );

    [LabFact("ip", "nft")]
    public async Task Under_random_faults_operations_stay_linearizable_and_the_cluster_recovers()
    {
        var count = new Random(Seed).Next(2) == 0 ? 3 : 5;
        Output.WriteLine($"seed {Seed}, {count} nodes, {Time.TotalMinutes} minutes");
        var network = Own(new LabNetwork(count));
        await Nodes.FormAsync(network.Habitats);
        await using var recorder = new Recorder(Nodes.Nodes, clients: 6, seed: Seed);
        await recorder.MoreWritesAsync(50);

        var chaos = new ChaosSchedule(Seed, Nodes.Nodes, network, Output.WriteLine);
        try
        {
            await chaos.RunAsync(Time);
        }
        finally
        {
            await chaos.RepairAsync();
        }

        Measured("mended to all ready again", await Nodes.VotersAsync(count));
        await recorder.MoreWritesAsync(50);
        await recorder.VerifyAsync();
        await Nodes.SameDigestAsync();
        Output.WriteLine(recorder.Summary());
    }

    private static string Setting(string name, string defaultValue) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } set ? set : defaultValue;
}

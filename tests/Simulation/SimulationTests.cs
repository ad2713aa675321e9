using System.Diagnostics;
using System.Globalization;
using Xunit.Abstractions;

namespace Simulation;

/// <summary>
/// Simulates entire clusters with fault injection. SIM_SEEDS sets the number of seeds and SIM_FIRST the first one. SIM_SEED runs
/// a single seed and prints its trace.
/// </summary>
public sealed class SimulationTests(ITestOutputHelper output)
{
    /// <summary>The test stops after this many failing seeds.</summary>
    private const int MaxFailures = 10;

    [Fact]
    public void Clusters_keep_their_invariants_and_converge()
    {
        if (Number("SIM_SEED") is { } only)
        {
            Replay(only);
            return;
        }

        var seeds = Number("SIM_SEEDS") ?? 100;
        var first = Number("SIM_FIRST") ?? 1;
        var clock = Stopwatch.StartNew();
        var statistics = new Statistics();
        for (var seed = first; seed < first + seeds && statistics.Failures.Count < MaxFailures; seed++)
        {
            statistics.Run(seed);
        }

        output.WriteLine($"{seeds} seeds in {clock.Elapsed.TotalSeconds:F1} s: {statistics}");
        Assert.True(statistics.Failures.Count == 0, string.Join("\n\n", statistics.Failures));
    }

    /// <summary>
    /// Seeds that once failed, each with the bug that it found. A seed's run changes whenever the simulator does, so each bug
    /// also has its own test.
    /// </summary>
    [Theory]
    [InlineData(69, "entries that waited for the disk were appended to the log that a snapshot had begun anew")]
    [InlineData(213, "a vote request asked the new log for an entry of the old one")]
    [InlineData(281, "as 69")]
    [InlineData(554, "the rest of a torn group came back after a power cut, because the flush of its cut had failed")]
    [InlineData(1076, "a voter that held the end of its own removal alone did not campaign, and nobody could lead")]
    [InlineData(1304, "as 1076")]
    [InlineData(1975, "a late copy of a snapshot threw away acknowledged entries")]
    [InlineData(2843, "as 1975")]
    [InlineData(3035, "as 1076")]
    [InlineData(4044, "a proposal was answered with the result of another leader's entry")]
    [InlineData(6926277, "the simulated operator kept asking to remove the only voter beside two witnesses")]
    public void A_seed_that_once_failed_passes(int seed, string found)
    {
        output.WriteLine(found);
        new SimRun(SimOptions.FromSeed((ulong)seed)).Run();
    }

    [Fact]
    public void The_same_seed_produces_the_same_run()
    {
        Assert.Equal(Fingerprint(7), Fingerprint(7));
        Assert.NotEqual(Fingerprint(7), Fingerprint(8));
    }

    /// <summary>Guards against runs in which so little happens that they prove nothing.</summary>
    [Fact]
    public void Clients_make_progress_during_faults()
    {
        var statistics = new Statistics();
        for (var seed = 1UL; seed <= 40; seed++)
        {
            statistics.Run(seed);
        }

        output.WriteLine(statistics.ToString());
        Assert.True(statistics.Writes > 40 * 50, statistics.ToString());
    }

    private static ulong Fingerprint(ulong seed)
    {
        var run = new SimRun(SimOptions.FromSeed(seed));
        run.Run();
        return run.Cluster.Trace.Fingerprint;
    }

    private static ulong? Number(string variable) =>
        ulong.TryParse(
            Environment.GetEnvironmentVariable(variable),
            NumberStyles.None,
            CultureInfo.InvariantCulture,
            out var value
        )
            ? value
            : null;

    private void Replay(ulong seed)
    {
        var run = new SimRun(SimOptions.FromSeed(seed), isTraced: true);
        try
        {
            run.Run();
        }
        finally
        {
            output.WriteLine(run.Cluster.Options.ToString());
            output.WriteLine(string.Join('\n', run.Cluster.Trace.Lines));
        }
    }
}

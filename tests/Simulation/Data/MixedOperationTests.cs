using System.Collections.Concurrent;
using System.Globalization;
using Pryvd.Model.Components;
using Xunit.Abstractions;

namespace Simulation.Data;

/// <summary>
/// S11, invariants 15 and 16: all operations on data in random order and overlapping, while machines fail. SIM_DATA_SEEDS sets
/// the number of seeds, and SIM_DATA_SEED runs one seed and prints its whole trace.
/// </summary>
public sealed class MixedOperationTests(ITestOutputHelper output)
{
    private const int DefaultSeeds = 60;

    /// <summary>A seed costs about as much as this many seeds of the consensus simulation, which SIM_SEEDS counts.</summary>
    private const int RelativeCost = 4;

    private const int ActionsPerSeed = 16;
    private const int TraceLines = 90;

    /// <summary>What must have happened in a run of many seeds, or the generator has stopped to reach it.</summary>
    private static readonly string[] ExpectedEvents =
    [
        "move",
        "failover done",
        "update",
        "rollback",
        "data rollback done",
        "delete",
        "undo",
        "scale",
        "backup",
        "restore done",
        "drain",
        "dismiss",
        "adopt",
        "cancel",
        "old disk",
        "machine destroyed",
        "reboot",
        "copy deleted",
        "command from status",
    ];

    [Fact]
    [Trait("Length", "Slow")]
    public void Mixed_operations_keep_the_data_rules_and_the_cluster_heals() =>
        RunSeeds(output, DefaultSeeds, DataOptions.FromSeed, Live, ExpectedEvents);

    /// <summary>Seeds that have found bugs and lie beyond those of a short run.</summary>
    [Theory]
    [InlineData(104)] // An automatic rollback restored a copy that a later version had written.
    [InlineData(366)] // A daemon that restarted before the 'thaw' hook reported frozen data as healthy.
    public void Rare_sequences_keep_the_data_rules(ulong seed)
    {
        using var run = new DataRun(seed, DataOptions.FromSeed(seed));
        Live(run);
    }

    /// <param name="defaultSeeds">SIM_SEEDS raises this number in proportion.</param>
    internal static void RunSeeds(
        ITestOutputHelper output,
        int defaultSeeds,
        Func<ulong, DataOptions> optionsOf,
        Action<DataRun> live,
        IEnumerable<string> expectedEvents
    )
    {
        var only = Setting("SIM_DATA_SEED");
        var count = Setting("SIM_DATA_SEEDS")
            ?? Math.Max(defaultSeeds, (Setting("SIM_SEEDS") ?? 0) / RelativeCost * defaultSeeds / DefaultSeeds);
        var failures = new ConcurrentDictionary<int, (string Message, string Trace)>();
        var counts = new ConcurrentDictionary<string, int>();
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount };
        Parallel.ForEach(only is { } one ? [one] : Enumerable.Range(1, count), parallel, seed =>
        {
            using var run = new DataRun((ulong)seed, optionsOf((ulong)seed));
            try
            {
                live(run);
            }
            catch (Exception failure)
            {
                var message = failure is SimulationException ? failure.Message : $"{failure}";
                failures[seed] = (message, run.Trace(only is null ? TraceLines : int.MaxValue));
            }

            foreach (var (kind, times) in run.Counts)
            {
                counts.AddOrUpdate(kind, times, (_, sum) => sum + times);
            }

            if (only is not null && failures.IsEmpty)
            {
                output.WriteLine(run.Trace(int.MaxValue));
            }
        });

        output.WriteLine(string.Join(", ", counts.OrderBy(item => item.Key).Select(item => $"{item.Key}: {item.Value}")));
        foreach (var (seed, failure) in failures.OrderBy(item => item.Key))
        {
            output.WriteLine($"Seed {seed}: {failure.Message}");
            if (Environment.GetEnvironmentVariable("SIM_TRACES") is { } folder)
            {
                File.WriteAllText(Path.Combine(folder, $"seed-{seed}.txt"), $"{failure.Message}\n{failure.Trace}\n");
            }
        }

        if (!failures.IsEmpty)
        {
            var (seed, (message, trace)) = failures.MinBy(item => item.Key);
            throw new SimulationException(
                $"{message}\n{failures.Count} seeds failed. Repeat this one with SIM_DATA_SEED={seed}\n{trace}"
            );
        }

        if (only is null && count >= defaultSeeds)
        {
            Assert.Empty(expectedEvents.Except(counts.Keys));
        }
    }

    internal static int? Setting(string name) =>
        int.TryParse(Environment.GetEnvironmentVariable(name), CultureInfo.InvariantCulture, out var value) ? value : null;

    internal static void Live(DataRun run)
    {
        run.Pass(8_000);
        if (run.Cluster.Next(3) > 0)
        {
            run.Operator.Backup(new InstanceId(DataOptions.Name, 0));
            run.Pass(4_000);
        }

        run.Machines.ToList().ForEach(run.Faults.TakeImage);
        for (var i = 0; i < ActionsPerSeed; i++)
        {
            var instance = new InstanceId(DataOptions.Name, run.Cluster.Next(Math.Max(1, run.Component?.Spec.Count ?? 1)));
            if (run.Cluster.Next(3) == 0)
            {
                InjectFault(run, DataOperations.PickMachine(run, instance));
            }
            else
            {
                run.Pick(DataOperations.All)!.Start(run, instance);
            }

            // Short pauses make operations overlap, and long ones let them finish.
            run.Pass(run.Cluster.Delay(run.Cluster.Next(2) == 0 ? 2_500 : 14_000));
            if (run.Cluster.Next(20) == 0)
            {
                LetCopiesExpire(run);
            }
        }

        new Healing(run).Require();
        LetCopiesExpire(run);
        new Healing(run).Require();
    }

    /// <summary>The skipped day would have been enough to notice the last fault, so time for that passes first.</summary>
    private static void LetCopiesExpire(DataRun run)
    {
        run.Pass(10_000);
        if (run.HasLeader)
        {
            run.Skip(TimeSpan.FromHours(25));
            run.Pass(5_000);
        }
    }

    private static void InjectFault(DataRun run, DataMachine machine)
    {
        if (!run.Faults.IsAvailable(machine))
        {
            return;
        }

        var durationMs = run.Cluster.Delay(run.Cluster.Next(2) == 0 ? 5_000 : 45_000);
        switch (run.Cluster.Next(run.Options.IsContinuous ? 12 : 10))
        {
            case 10:
                run.Faults.FailBatches(machine, 4 * durationMs);
                break;
            case 11:
                run.Faults.FillDisk(machine, durationMs);
                break;
            case 0 or 1:
                run.Faults.CutPower(machine, durationMs);
                break;
            case 2:
                run.Faults.KillDaemon(machine, durationMs);
                break;
            case 3:
                run.Faults.Isolate(machine, durationMs);
                break;
            case 4:
                run.Faults.Reboot(machine, durationMs);
                break;
            case 5:
                run.Faults.Break(machine, durationMs);
                break;
            case 6 when run.Faults.MayLoseMachine:
                run.Faults.Destroy(machine);
                break;
            case 7:
                run.Faults.TakeImage(machine);
                break;
            default:
                run.Faults.Rewind(machine, durationMs);
                break;
        }
    }
}

using Pryvd.Commands;
using Pryvd.Model.Components;
using Xunit.Abstractions;

namespace Simulation.Components;

/// <summary>
/// H3: one, some or all machines lose power and return in any order. A write is acknowledged once a follower has it, and must
/// never be lost.
/// </summary>
public sealed class ReplicationTests(ITestOutputHelper output)
{
    private const ulong Seeds = 40;

    internal static readonly ComponentSpec Spec = ReplicaTests.Spec with
    {
        Hooks = ReplicaTests.Spec.Hooks.Append(new(HookNames.Position, new HookSpec(["hook"], 1_000))).ToDictionary(),
    };

    [Fact]
    [Trait("Length", "Slow")]
    public void No_acknowledged_write_is_lost_whichever_machines_lose_their_power_and_come_back_first()
    {
        var writes = 0L;
        for (var seed = 1UL; seed <= Seeds; seed++)
        {
            writes += RunScenario(seed, CommandVersions.Known);
        }

        output.WriteLine($"{writes} writes");
    }

    /// <summary>
    /// Proves that the test above can fail: without a record of which followers are in sync, the first replicas to return take
    /// over without the others.
    /// </summary>
    [Fact]
    public void Nodes_of_release_0_2_lose_acknowledged_writes() =>
        Assert.Contains(
            "others were acknowledged",
            Assert
                .ThrowsAny<SimulationException>(() =>
                    Enumerable.Range(1, (int)Seeds).ToList().ForEach(seed => RunScenario((ulong)seed, CommandVersions.Second))
                )
                .Message,
            StringComparison.Ordinal
        );

    /// <returns>The number of writes made.</returns>
    private static long RunScenario(ulong seed, uint version)
    {
        var run = new ComponentRun(seed, 3 + (int)(seed % 3), drift: 0.02, isCalm: true);
        run.Replication = new SimReplication(run);
        try
        {
            run.RaiseVersion(version);
            run.Put(Spec);
            run.Advance(12_000);
            for (var i = 0; i < 6; i++)
            {
                CutPowerToSome(run);
            }

            run.Advance(25_000);
            ReplicaTests.RequireRecovered(run);
            return run.Replication.Last;
        }
        catch (Exception failure)
        {
            throw new SimulationException(
                $"{failure.Message}\nSEED={seed}\n{string.Join('\n', run.LogLines.TakeLast(80))}",
                failure
            );
        }
    }

    private static void CutPowerToSome(ComponentRun run)
    {
        var isAll = run.Next(3) == 0;
        foreach (var node in run.Nodes.Where(_ => isAll || run.Next(3) == 0).ToList())
        {
            run.Log($"n{node.Number} loses its power");
            node.CutPower();
            run.Advance(isAll ? 1 : run.Next(4_000));
        }

        foreach (var node in run.Nodes.Where(node => !node.IsUp).OrderBy(_ => run.Next(100)).ToList())
        {
            run.Advance(run.Next(15_000));
            run.Log($"n{node.Number} is back");
            node.Start();
        }

        run.Advance(run.Next(10_000));
    }
}

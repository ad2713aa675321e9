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
        for (var seed = 1UL; seed <= ComponentSeeds.Count(Seeds); seed++)
        {
            writes += RunScenario(seed, CutPowerToSome);
        }

        output.WriteLine($"{writes} writes");
    }

    [Fact]
    public void No_write_is_lost_that_a_returning_follower_acknowledged_just_before_a_power_failure()
    {
        for (var seed = 1UL; seed <= 8; seed++)
        {
            RunScenario(seed, CutPowerWhileOneReturns, rounds: 1);
        }
    }

    /// <returns>The number of writes made.</returns>
    private static long RunScenario(ulong seed, Action<ComponentRun> fault, int rounds = 6)
    {
        var run = new ComponentRun(seed, 3 + (int)(seed % 3), drift: 0.02, isCalm: true);
        run.Replication = new SimReplication(run);
        try
        {
            run.RaiseVersion();
            run.Put(Spec);
            run.Advance(12_000);
            for (var i = 0; i < rounds; i++)
            {
                fault(run);
            }

            run.Advance(25_000);
            ReplicaTests.RequireRecovered(run);
            SimulationException.Require(run.Replication.Last > 0, "no write was made");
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

    private static void CutPowerWhileOneReturns(ComponentRun run)
    {
        var primary = run.Nodes.First(node => node.Primaries.Any());
        var copies = run.State.At(primary.Applied).Running.Assignments.CopiesOf(primary.Primaries.First());
        var follower = copies.Last(copy => copy.Role == InstanceRole.Follower);
        var returning = run.Nodes.Single(node => node.Id == follower.Node);
        returning.CutPower();
        run.Advance(20_000);
        returning.Start();
        for (var ms = 0; !run.Running(follower.Instance).Any(); ms += 10)
        {
            SimulationException.Require(ms < 20_000, $"{follower.Instance} does not start");
            run.Advance(10);
        }

        var others = run.Nodes.Except([primary, returning]).ToList();
        others.ForEach(node => node.CutPower());
        run.Advance(200);
        primary.CutPower();
        returning.CutPower();
        run.Advance(1_000);
        others.ForEach(node => node.Start());
        returning.Start();
        run.Advance(30_000);
        SimulationException.Require(
            run.Nodes.Any(node => node.Primaries.Any(instance => instance.First == follower.Instance.First)),
            "no follower took over"
        );
        primary.Start();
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

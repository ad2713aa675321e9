using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Tests.Planning;

namespace Pryvd.Tests.Operations;

/// <summary>
/// S8: with <c>home: standby</c> an instance fails over automatically once its home has been unavailable for long enough.
/// </summary>
public sealed class AutomaticFailoversTests
{
    [Theory]
    [InlineData(Standbys.Continuous, null, 500, 0, 5_000)]
    [InlineData(Standbys.Continuous, null, Standbys.MaxContinuousLagMs, 0, 5_000)]
    [InlineData(Standbys.Continuous, null, Standbys.MaxContinuousLagMs + 1, 0, 120_000)]
    [InlineData(Standbys.Continuous, null, 500, 60_000, 120_000)]
    [InlineData(Standbys.Continuous, 30_000, 500, 0, 30_000)]
    [InlineData(1_000, null, 500, 0, 120_000)]
    public void S8_only_a_continuous_standby_that_was_current_fails_over_without_a_delay(
        int standbyMs,
        int? afterMs,
        int lagMs,
        int graceMs,
        int expectedMs
    )
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(8_000, 8_000));
        world.AddNode("n2", new NodeCapacity(8_000, 8_000));
        world.PutComponent(
            TestSpec.Create("db", 1, HomePolicy.Standby) with
            {
                StandbyMs = standbyMs,
                StandbyAfterMs = afterMs,
                StandbyMaxLossMs = 300_000,
            }
        );
        world.Settle();
        var assignment = world.State.Running.Assignments.Find(new InstanceId("db", 0))!;
        var lastContactMs = world.Input.TimeMs + 1_000_000;
        var copy = new StandbyCopy(lastContactMs - lagMs, 0, "") { Term = assignment.History.StandbyTerm };
        Assert.False(IsDue(1_000_000));

        world.SetGrace(assignment.Node, graceMs);
        world.SetState(world.State.Nodes.Find(assignment.Node)!.Name, NodeState.Dead);

        Assert.Equal(expectedMs, Enumerable.Range(5, 200).Select(seconds => seconds * 1_000).First(IsDue));

        bool IsDue(int silenceMs) =>
            AutomaticFailovers
                .Due(world.State, _ => TimeSpan.FromMilliseconds(silenceMs), _ => copy, lastContactMs + silenceMs)
                .Any();
    }

    [Fact]
    public void S8_an_instance_without_its_data_waits_as_long_as_one_whose_node_is_unresponsive()
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(8_000, 8_000));
        world.AddNode("n2", new NodeCapacity(8_000, 8_000));
        world.Set("pryvd.standby", "\"1m\"");
        world.PutComponent(TestSpec.Create("db", 1, HomePolicy.Standby));
        world.Settle();
        var now = world.Input.TimeMs;
        Assert.Empty(Due(now + 1_000_000));

        world.SetStatus(new InstanceId("db", 0), InstanceState.DataLost, "an older disk");
        Assert.Empty(Due(now + world.State.Settings.StandbyAfterMs - 1));
        Assert.Single(Due(now + world.State.Settings.StandbyAfterMs));

        // An older disk may still have newer data than the standby. In that case an operator must decide.
        var assignment = world.State.Running.Assignments.Find(new InstanceId("db", 0))!;
        var later = now + world.State.Settings.StandbyAfterMs;
        foreach (var (diskMs, count) in new[] { (later - 1_000, 0), (later - 2_000, 0), (later - 2_001, 1) })
        {
            var state = world.State with
            {
                Nodes = world.State.Nodes.Put(
                    world.State.Nodes.Find(assignment.Node)! with
                    {
                        OldDisk = new OldDisk(diskMs, now, assignment.Changed),
                    }
                ),
            };
            state = state with
            {
                Running = state.Running with
                {
                    Assignments = state.Running.Assignments.Put(assignment with { HomeFrom = assignment.Generation }),
                },
            };
            Assert.Equal(
                count,
                AutomaticFailovers.Due(state, _ => TimeSpan.Zero, _ => new StandbyCopy(later - 1_000, 0, ""), later).Count()
            );
        }

        IEnumerable<Assignment> Due(long timeMs) =>
            AutomaticFailovers.Due(world.State, _ => TimeSpan.Zero, _ => new StandbyCopy(timeMs - 1_000, 0, ""), timeMs);
    }
}

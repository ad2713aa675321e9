using Google.Protobuf;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Simulation.Components;

/// <summary>
/// S8, invariants 7 and 11: instances that write continuously fail over to their standby when their machine is lost. However
/// nodes, links, clocks and daemons fail, each instance has exactly one home and loses only the writes made after its standby's
/// snapshot.
/// </summary>
public sealed class StandbyTests
{
    private const int Seeds = 30;
    private const int AfterMs = 8_000;

    [Fact]
    [Trait("Length", "Slow")]
    public void S8_whatever_fails_each_instance_has_one_home_and_a_standby_elsewhere()
    {
        var failovers = 0;
        for (var seed = 1UL; seed <= Seeds; seed++)
        {
            var run = CreateRun(seed);
            try
            {
                for (var i = 0; i < 6; i++)
                {
                    ComponentTests.InjectFault(run);
                    run.Advance(run.Next(20_000));
                    if (run.Next(2) == 0)
                    {
                        ComponentTests.Heal(run);
                    }
                }

                ComponentTests.Heal(run);
                run.SetDeadTimeout(5_000);
                run.IsCalm = true;
                run.Advance(40_000);
                ComponentTests.Heal(run);
                run.Advance(60_000);
                RequireOneHome(run);
                failovers += run.LogLines.Count(line => line.Contains("goes on with", StringComparison.Ordinal));
            }
            catch (Exception failure)
            {
                throw new SimulationException(
                    $"{failure.Message}\nSEED={seed}\n{string.Join('\n', run.State.Newest.Jobs.Values.TakeLast(3))}\n{string.Join('\n', run.LogLines.TakeLast(60))}",
                    failure
                );
            }
        }

        Assert.True(failovers > Seeds / 2, $"{failovers} standbys were needed, so little happened");
    }

    /// <summary>A short outage loses no writes.</summary>
    [Fact]
    public void S8_a_machine_that_returns_in_time_continues_with_all_its_writes()
    {
        var run = CreateRun(1);
        run.IsCalm = true;
        run.Advance(10_000);
        var home = run.Running(new InstanceId("db", 0)).Single();
        home.CutPower();
        run.Scheduler.After(AfterMs - 2_000, home.Start);
        run.Advance(30_000);
        Assert.Equal(home, run.Running(new InstanceId("db", 0)).Single());
        Assert.Empty(run.State.Newest.Jobs);
    }

    /// <summary>
    /// The node's disk was restored or replaced. The job itself stops the instance, so the stopped state does not prove that the
    /// data exists.
    /// </summary>
    [Fact]
    public void S8_an_instance_that_has_lost_its_data_fails_over_although_its_node_is_up()
    {
        var run = CreateRun(1);
        run.IsCalm = true;
        run.Advance(10_000);
        var db = new InstanceId("db", 0);
        var home = run.Running(db).Single();
        home.CutPower();
        home.Disk.Homes.Remove(db);
        run.Scheduler.After(AfterMs / 4, home.Start);
        run.Advance(40_000);
        var job = Assert.Single(run.State.Newest.Jobs.Values);
        Assert.True(job.State == JobState.Done, job.Message);
        Assert.NotEqual(home, run.Running(db).Single());
    }

    private static ComponentRun CreateRun(ulong seed)
    {
        var run = new ComponentRun(seed, 5, drift: 0.05) { Writes = true };
        run.RaiseVersion();
        run.Commit(
            new CommandEnvelope
            {
                Cause = "test",
                SetVars = new SetVars
                {
                    Writes =
                    {
                        new VarWrite
                        {
                            Scope = "cluster",
                            Key = SettingRule.StandbyAfter.Key,
                            Json = ByteString.CopyFromUtf8($"\"{AfterMs}ms\""),
                        },
                    },
                },
            }
        );
        run.Put(
            new ComponentSpec
            {
                Name = "db",
                Count = 3,
                Command = ["run"],
                Home = HomePolicy.Standby,
            }
        );
        run.Advance(12_000);
        return run;
    }

    private static void RequireOneHome(ComponentRun run)
    {
        foreach (var assignment in run.State.Newest.Running.Assignments.All)
        {
            SimulationException.Require(
                assignment.Wanted && run.Running(assignment.Instance).SingleOrDefault()?.Id == assignment.Node,
                $"{assignment.Instance} does not run where it belongs: {run.State.Newest.Running.StatusOf(assignment)}"
            );
            SimulationException.Require(
                run.Nodes.Count(node => node.Disk.Homes.ContainsKey(assignment.Instance)) == 1,
                $"{assignment.Instance} has more than one home"
            );
            SimulationException.Require(
                assignment.Standby is { } standbyNode && standbyNode != assignment.Node,
                $"{assignment.Instance} has no standby, or one beside its home"
            );
        }
    }
}

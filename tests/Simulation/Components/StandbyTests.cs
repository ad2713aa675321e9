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
    public void S8_whatever_fails_each_instance_has_one_home_and_a_standby_elsewhere()
    {
        var failovers = 0;
        for (var seed = 1UL; seed <= Seeds; seed++)
        {
            var run = Begin(seed);
            try
            {
                for (var i = 0; i < 6; i++)
                {
                    ComponentTests.Befall(run);
                    run.Pass(run.Next(20_000));
                    if (run.Next(2) == 0)
                    {
                        ComponentTests.Heal(run);
                    }
                }

                ComponentTests.Heal(run);
                run.SetDeadTimeout(5_000);
                run.IsCalm = true;
                run.Pass(40_000);
                ComponentTests.Heal(run);
                run.Pass(60_000);
                RequireOneHome(run);
                failovers += run.Notes.Count(note => note.Contains("goes on with", StringComparison.Ordinal));
            }
            catch (Exception failure)
            {
                throw new SimulationException($"{failure.Message}\nSEED={seed}\n{string.Join('\n', run.State.Newest.Jobs.Values.TakeLast(3))}\n{string.Join('\n', run.Notes.TakeLast(60))}", failure);
            }
        }

        Assert.True(failovers > Seeds / 2, $"{failovers} standbys were needed, so little happened");
    }

    /// <summary>A short outage loses no writes.</summary>
    [Fact]
    public void S8_a_machine_that_is_back_in_time_goes_on_with_all_its_writes()
    {
        var run = Begin(1);
        run.IsCalm = true;
        run.Pass(10_000);
        var home = run.Running(new InstanceId("db", 0)).Single();
        home.CutPower();
        run.Heart.After(AfterMs - 2_000, home.Start);
        run.Pass(30_000);
        Assert.Equal(home, run.Running(new InstanceId("db", 0)).Single());
        Assert.Empty(run.State.Newest.Jobs);
    }

    /// <summary>
    /// The node's disk was restored or replaced. The job itself stops the instance, so the stopped state does not prove that the
    /// data exists.
    /// </summary>
    [Fact]
    public void S8_an_instance_that_has_lost_its_data_goes_on_with_its_standby_although_its_node_answers()
    {
        var run = Begin(1);
        run.IsCalm = true;
        run.Pass(10_000);
        var db = new InstanceId("db", 0);
        var home = run.Running(db).Single();
        home.CutPower();
        home.Disk.Homes.Remove(db);
        run.Heart.After(AfterMs / 4, home.Start);
        run.Pass(40_000);
        var job = Assert.Single(run.State.Newest.Jobs.Values);
        Assert.True(job.State == JobState.Done, job.Message);
        Assert.NotEqual(home, run.Running(db).Single());
    }

    private static ComponentRun Begin(ulong seed)
    {
        var run = new ComponentRun(seed, 5, drift: 0.05) { Writes = true };
        run.Raise();
        run.Commit(new CommandEnvelope { Cause = "test", SetVars = new SetVars { Writes = { new VarWrite { Scope = "cluster", Key = SettingRule.StandbyAfter.Key, Json = ByteString.CopyFromUtf8($"\"{AfterMs}ms\"") } } } });
        run.Put(new ComponentSpec { Name = "db", Count = 3, Command = ["run"], Home = HomePolicy.Standby });
        run.Pass(12_000);
        return run;
    }

    private static void RequireOneHome(ComponentRun run)
    {
        foreach (var held in run.State.Newest.Running.Assignments.All)
        {
            SimulationException.Require(held.Wanted && run.Running(held.Instance).SingleOrDefault()?.Id == held.Node, $"{held.Instance} does not run where it belongs: {run.State.Newest.Running.StatusOf(held)}");
            SimulationException.Require(run.Nodes.Count(node => node.Disk.Homes.ContainsKey(held.Instance)) == 1, $"{held.Instance} has more than one home");
            SimulationException.Require(held.Standby is { } keeper && keeper != held.Node, $"{held.Instance} has no standby, or one beside its home");
        }
    }
}

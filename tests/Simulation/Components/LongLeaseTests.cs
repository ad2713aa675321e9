using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;

namespace Simulation.Components;

/// <summary>
/// Invariants 7 and 19: an instance with a standby runs without a leader until shortly before another node may take it over, and
/// no longer. <see cref="ComponentChecks"/> checks throughout that it never runs twice.
/// </summary>
public sealed class LongLeaseTests
{
    private const int Seeds = 20;
    private static readonly InstanceId Db = new("db", 0);
    private static readonly ComponentSpec Spec = new()
    {
        Name = "db",
        Count = 1,
        Command = ["run"],
        Home = HomePolicy.Standby,
    };

    [Fact]
    [Trait("Length", "Slow")]
    public void No_trouble_in_the_control_plane_that_ends_within_a_minute_restarts_the_instance()
    {
        for (var seed = 1UL; seed <= ComponentSeeds.Count(Seeds); seed++)
        {
            var run = CreateRun(seed);
            for (var i = 0; i < 6; i++)
            {
                var node = run.Nodes[run.Next(run.Nodes.Count)];
                Action[] faults =
                [
                    () => run.Isolate(node),
                    () => node.RestartAsPlanned(run.Next(20_000)),
                    () => run.HandOver(run.Leader!),
                    node.KillDaemon,
                ];
                faults[run.Next(faults.Length)]();
                run.Advance(10_000);
            }

            ComponentTests.Heal(run);
            run.Advance(130_000);
            Assert.True(run.Starts == 1 && run.Running(Db).Any(), $"SEED={seed}\n{string.Join('\n', run.LogLines)}");
            Assert.Empty(run.State.Newest.Running.Graces);
        }
    }

    [Fact]
    [Trait("Length", "Slow")]
    public void No_mix_of_faults_changed_delays_and_early_failovers_runs_the_instance_twice()
    {
        for (var seed = 1UL; seed <= ComponentSeeds.Count(Seeds * 3); seed++)
        {
            var run = CreateRun(seed);
            run.IsCalm = false;
            Action[] actions =
            [
                () => ComponentTests.InjectFault(run),
                () => ComponentTests.Heal(run),
                () => run.Running(Db).ToList().ForEach(node => run.Isolate(node)),
                () => run.HandOver(run.Leader!),
                () => run.Put(Spec with { StandbyAfterMs = run.Next(3) * 30_000 }),
                () =>
                    run.Commit(
                        new CommandEnvelope
                        {
                            ChangeComponent = new() { Name = "db", Stopped = run.Next(3) == 0 },
                        }
                    ),
                () => StartJob(run, FailoverJob.Create(Db, machineOff: false)),
            ];
            try
            {
                for (var i = 0; i < 40; i++)
                {
                    actions[run.Next(actions.Length)]();
                    run.Advance(run.Next(run.Next(2) == 0 ? 1_500 : 15_000));
                }
            }
            catch (SimulationException failure)
            {
                throw new SimulationException(
                    $"{failure.Message}\nSEED={seed}\n{string.Join('\n', run.LogLines.TakeLast(40))}",
                    failure
                );
            }
        }
    }

    [Fact]
    public void An_isolated_instance_runs_until_its_lease_ends_and_the_lease_does_not_delay_the_failover()
    {
        var run = CreateRun(1, drift: 0);
        var home = IsolateHome(run);
        run.Advance(84_000);
        Assert.Equal([home], run.Running(Db));

        run.Advance(14_000);
        Assert.Empty(home.Alive);

        run.Advance(28_000);
        Assert.NotEqual(home, Assert.Single(run.Running(Db)));
    }

    [Fact]
    public void A_new_leader_waits_for_a_lease_from_before_the_delay_was_lowered()
    {
        var run = CreateRun(1);
        var home = IsolateHome(run);
        run.Put(Spec with { StandbyAfterMs = 1_000 });
        run.Advance(10_000);
        run.HandOver(run.Leader!);
        run.Advance(50_000);
        Assert.Equal([home], run.Running(Db));

        run.Advance(90_000);
        Assert.NotEqual(home, Assert.Single(run.Running(Db)));
    }

    [Fact]
    public void A_lowered_delay_applies_within_seconds_if_the_holder_is_reachable()
    {
        var run = CreateRun(1, drift: 0);
        run.HandOver(run.Leader!);
        run.Put(Spec with { StandbyAfterMs = 20_000 });
        run.Advance(6_000);
        var home = IsolateHome(run);
        run.HandOver(run.Leader!);
        run.Advance(26_000);

        Assert.NotEqual(home, Assert.Single(run.Running(Db)));
        Assert.Equal(2, run.Starts);
    }

    [Fact]
    public void An_early_failover_waits_and_does_not_interrupt_an_instance_whose_node_returns()
    {
        var run = CreateRun(1);
        var home = IsolateHome(run);
        run.Advance(10_000);
        StartJob(run, FailoverJob.Create(Db, machineOff: true));
        run.Advance(30_000);
        Assert.True(Assert.Single(run.State.Newest.Jobs.Values).IsOpen);

        run.HealLinks();
        run.Advance(10_000);
        Assert.False(Assert.Single(run.State.Newest.Jobs.Values).IsOpen);
        Assert.Equal([home], run.Running(Db));
        Assert.Equal(1, run.Starts);
    }

    [Fact]
    public void A_failover_from_a_machine_that_is_off_need_not_wait()
    {
        var run = CreateRun(1);
        run.Running(Db).Single().CutPower();
        run.Advance(10_000);
        StartJob(run, FailoverJob.Create(Db, machineOff: true).With(FailoverJob.IgnoreLease, true));
        run.Advance(5_000);

        Assert.Single(run.Running(Db));
    }

    [Fact]
    public void A_new_leader_does_not_wait_for_a_lease_that_its_holder_has_given_up()
    {
        var run = CreateRun(1);
        run.HandOver(run.Leader!);
        run.Put(Spec with { Count = 0 });
        run.Advance(10_000);

        Assert.Empty(run.State.Newest.Running.Assignments.All);
    }

    private static ComponentRun CreateRun(ulong seed, double drift = 0.1)
    {
        var run = new ComponentRun(seed, 3, drift, isCalm: true) { StepMs = 10, Writes = true };
        run.RaiseVersion();
        run.Put(Spec);
        run.Advance(20_000);
        return run;
    }

    private static void StartJob(ComponentRun run, Job job) =>
        run.Commit(new CommandEnvelope { PutJob = JobRecords.ToProto(new JobChange(job, [])) });

    private static SimNode IsolateHome(ComponentRun run)
    {
        var home = run.Running(Db).Single();
        run.Isolate(home);
        return home;
    }
}

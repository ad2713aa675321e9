using Pryvd.Model.Components;

namespace Simulation.Components;

/// <summary>R5, H5, R10: updates with a policy on real leader loops and agents, with the leader dying at each step.</summary>
public sealed class UpdateTests
{
    private const int Count = 3;

    /// <summary>More than the number of commands that an update needs.</summary>
    private const int MaxSteps = 24;

    [Theory]
    [Trait("Length", "Slow")]
    [InlineData("--new")]
    [InlineData(ComponentRun.Unhealthy)]
    [InlineData(ComponentRun.Unverified)]
    public void Whenever_its_leader_dies_an_update_ends_as_it_should_and_all_but_one_instance_run(string argument)
    {
        for (var step = 0; step < MaxSteps; step++)
        {
            var run = new ComponentRun((ulong)step + 1, 3, drift: 0.005, isCalm: true);
            try
            {
                Update(run, step, argument);
            }
            catch (Exception failure)
            {
                throw new SimulationException(
                    $"{argument}, the leader died at step {step}: {failure.Message}\n{string.Join('\n', run.LogLines.TakeLast(60))}",
                    failure
                );
            }
        }
    }

    [Fact]
    public void A_corrected_check_stays_whenever_it_reaches_instances_that_the_previous_one_keeps_stopping()
    {
        for (var seed = 1; seed <= 12; seed++)
        {
            var run = new ComponentRun((ulong)seed, 3, drift: 0.005, isCalm: true) { StepMs = 10 };
            var spec = Spec("--old") with { Update = UpdatePolicy.Default with { DeadlineMs = 30_000 } };
            run.RaiseVersion();
            run.Put(spec);
            run.Advance(8_000);
            run.Put(spec = spec with { Command = ["/bin/run", "--new"] });
            run.Advance(30_000);

            run.Nodes.ToList().ForEach(node => node.FailsChecks = true);
            run.Nodes.ToList().ForEach(node => node.Alive.ToList().ForEach(alive => node.Crash(alive.Instance, alive.Run)));
            run.Advance(30_000 + (seed * 700));
            run.Put(spec with { Checks = [spec.Checks[0] with { Name = "corrected" }] });
            run.Nodes.ToList().ForEach(node => node.FailsChecks = false);
            run.Advance(60_000);

            var component = run.State.Newest.Running.Components["core"];
            Assert.Equal((3, UpdateStage.None), (component.Version, component.Update.Stage));
        }
    }

    private static void Update(ComponentRun run, int step, string argument)
    {
        run.RaiseVersion();
        run.Put(Spec("--old"));
        run.Advance(8_000);
        var before = Runs(run);
        Assert.Equal(Count, before.Count);

        run.Put(Spec(argument));
        var killAt = run.State.Last.Value + step;
        var isKilled = false;
        for (var end = run.Scheduler.Now + 60_000; run.Scheduler.Now < end; )
        {
            run.Advance(10);
            Assert.InRange(Runs(run).Count, Count - 1, Count);
            if (!isKilled && run.State.Last.Value >= killAt && run.Leader is { IsUp: true } leader)
            {
                isKilled = true;
                leader.KillDaemon();
                run.Scheduler.After(1_500, leader.Start);
            }
        }

        RequireEnd(run, before, isGood: argument == "--new");
    }

    private static void RequireEnd(ComponentRun run, Dictionary<InstanceId, long> before, bool isGood)
    {
        var (component, after) = (run.State.Newest.Running.Components["core"], Runs(run));
        Assert.Equal((UpdateStage.None, isGood ? 0L : 2L), (component.Update.Stage, component.Update.Failed));
        Assert.All(run.State.Newest.Running.Assignments.All, assignment =>
            Assert.Equal(
                (component.RunVersion, InstanceState.Healthy),
                (assignment.RunVersion, run.State.Newest.Running.StatusOf(assignment)!.State)
            )
        );
        Assert.Equal(isGood ? 2 : 1, component.RunVersion);

        // A failing version reaches only the canary.
        Assert.Equal(isGood ? 0 : Count - 1, before.Count(item => after[item.Key] == item.Value));
    }

    private static Dictionary<InstanceId, long> Runs(ComponentRun run) =>
        run
            .Nodes.SelectMany(node => node.Alive)
            .GroupBy(item => item.Instance)
            .ToDictionary(group => group.Key, group => group.Max(item => item.Run));

    private static ComponentSpec Spec(string argument) =>
        new()
        {
            Name = "core",
            Count = Count,
            Command = ["/bin/run", argument],
            Checks = [new CheckSpec("check", CheckKind.Command, "", "", ["true"], 1_000, 1_000, 1, 1, 0)],
            Update = new UpdatePolicy(
                1,
                1,
                300,
                30_000,
                Rollback: true,
                new CheckSpec("verify", CheckKind.Command, "", "", ["true"], 1_000, 1_000, 1, 1, 0)
            ),
        };
}

using Pryvd.Agent.Core;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Core;

/// <summary>An instance without a data folder has a task, and arrives on a second node after the task has finished.</summary>
public sealed class FinishedTaskTests
{
    private static readonly InstanceId Seed = Make.Core0 with { Part = "seed" };

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public void The_task_runs_again_only_if_its_results_were_left_behind(bool hasDatabase, int runs)
    {
        var second = Move(hasDatabase);
        Assert.Equal(runs, second.Starts.Count(start => start.Instance == Seed));
        Assert.Contains(second.Alive, run => run.Instance.Part == "web");
    }

    [Theory]
    [InlineData("part")]
    [InlineData("instance")]
    [InlineData("version")]
    public void A_restart_or_a_new_version_runs_the_task_on_the_new_node(string change)
    {
        var second = Move(hasDatabase: true);
        if (change == "part")
        {
            second.Deliver(new AgentEvent.RestartRequested(Seed));
        }
        else
        {
            second.Assign(Make.Core0, (old, index) =>
                change == "instance" ? old! with { Restart = index } : old! with { SpecVersion = 2, RunVersion = 2 }
            );
        }

        second.RunFor(10_000);
        Assert.Single(second.Starts, start => start.Instance == Seed);
        Assert.Empty(second.Assignments[Make.Core0].DoneTasks);
    }

    private static World Move(bool hasDatabase)
    {
        var web = new PartSpec
        {
            Name = "web",
            Command = [],
            Driver = Driver.Container,
            Image = new ImageSpec("web", $"sha256:{new string('a', 64)}", []),
        };
        var spec = Make.Spec("core") with
        {
            Command = [],
            Home = HomePolicy.Anywhere,
            Parts = [web, web with { Name = Seed.Part, Checks = [RunOnce.Check] }],
            Separate = hasDatabase ? [Make.Spec("db") with { Parts = [web with { Name = "db", Replicas = 3 }] }] : [],
        };
        var (first, second) = (new World(), new World());
        first.Assign(Make.Core0, (_, index) => Make.Assignment(Make.Core0, index, spec));
        first.RunFor(3_000);
        first.Crash(first.Run(Seed)!, 0);
        first.RunFor(3_000);

        second.Assign(Make.Core0, (_, index) =>
            Make.Assignment(Make.Core0, index, spec) with
            {
                DoneTasks = first.Assignments[Make.Core0].DoneTasks,
            }
        );
        second.RunFor(3_000);
        return second;
    }
}

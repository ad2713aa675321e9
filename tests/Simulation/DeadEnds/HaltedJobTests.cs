using Pryv.Consensus;
using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Simulation.Components;
using Xunit.Abstractions;

namespace Simulation.DeadEnds;

/// <summary>
/// S14: no job is a dead end. At each step of each kind of job a machine dies for good, while the job continues, is cancelled, or
/// fails in all further tasks. An operator then runs only the commands that pryvd names, and the project must run again.
/// </summary>
public sealed class HaltedJobTests(ITestOutputHelper output)
{
    private const int MaxDurationMs = 600_000;

    /// <summary>CI tries every fifth case.</summary>
    private const int CiStride = 5;

    /// <summary>A dead end takes long to simulate.</summary>
    private const int MaxFailures = 2;

    /// <summary>The step begins and ends in one log entry unless it waits, which the switchover's own scenario covers.</summary>
    private static readonly string[] NeverStored = ["move switchover-choose"];

    private enum Fault
    {
        None,
        Cancellation,
        FailingTasks,
    }

    public static TheoryData<string> Scenarios => [.. JobScenario.All.Select(scenario => scenario.Name)];

    [Fact]
    [Trait("Length", "Slow")]
    public void The_scenarios_reach_every_step_of_every_kind_of_job()
    {
        var reached = JobScenario.All.SelectMany(FindMoments).SelectMany(moment => moment.Steps);
        var all = JobRules.Kinds.SelectMany(kind => kind.Steps.Select(step => $"{kind.Name} {step.Name}"));

        var missed = all.Except(reached).Except(NeverStored).ToList();
        Assert.True(missed.Count == 0, $"No scenario reaches {string.Join(", ", missed)}");
    }

    [Theory]
    [Trait("Length", "Slow")]
    [MemberData(nameof(Scenarios))]
    public void The_advice_gets_the_project_running_again_after_a_machine_has_died_in(string name)
    {
        var scenario = JobScenario.All.Single(item => item.Name == name);
        var cases = (
            from moment in FindMoments(scenario)
            from fault in Enum.GetValues<Fault>()
            from victim in moment.Machines
            select (Moment: moment, Fault: fault, Victim: victim)
        ).ToList();

        var stride = Environment.GetEnvironmentVariable("CI") is null ? 1 : CiStride;
        var failures = cases
            .Where((_, index) => index % stride == 0)
            .Select(item => Run(scenario, item.Moment, item.Fault, item.Victim))
            .OfType<string>()
            .Take(MaxFailures)
            .ToList();

        output.WriteLine($"{cases.Count} cases");
        failures.ForEach(failure => output.WriteLine(failure.Split('\n')[0]));
        if (Environment.GetEnvironmentVariable("SIM_TRACES") is { } folder)
        {
            File.WriteAllLines(Path.Combine(folder, $"halted-{name.Replace(' ', '-')}.txt"), failures);
        }

        Assert.True(failures.Count == 0, failures.FirstOrDefault());
    }

    /// <summary>Runs the scenario without faults, and notes each log entry that advances a job. Runs are repeatable.</summary>
    private static List<Moment> FindMoments(JobScenario scenario)
    {
        var (cluster, moments) = (new JobCluster(), new List<Moment>());
        scenario.Deploy(cluster);
        cluster.Run.Committed = () =>
        {
            var progress = string.Join(", ", cluster.OpenJobs.Select(job => $"{job.Kind} {job.Step} {job.Work?.Action}"));
            if (progress.Length > 0 && !moments.Exists(moment => moment.Progress == progress))
            {
                List<string> steps = [.. cluster.OpenJobs.Select(job => $"{job.Kind} {job.Step}")];
                moments.Add(new Moment(cluster.Run.State.Last, progress, steps, FindMachines(cluster, scenario)));
            }
        };
        scenario.Start(cluster);
        var job = cluster.State.Jobs.Keys.Last();
        cluster.PassUntil(() => !cluster.OpenJobs.Any(), MaxDurationMs);
        Assert.True(
            cluster.State.Jobs[job].State == scenario.Outcome && moments.Count > 0,
            $"{scenario.Name}\n{cluster.Describe()}"
        );
        return moments;
    }

    /// <summary>Returns the machines with the instance, its copies and the job's task, and one other.</summary>
    private static List<NodeId> FindMachines(JobCluster cluster, JobScenario scenario)
    {
        List<NodeId> involved =
        [
            .. cluster.State.Running.Assignments.CopiesOf(scenario.Instance).Select(copy => copy.Node),
            .. cluster.State.Running.Assignments.CopiesOf(scenario.Instance).Select(copy => copy.Standby).OfType<NodeId>(),
            .. cluster.OpenJobs.Select(job => job.Work?.Node).OfType<NodeId>(),
        ];
        var alive = cluster.Run.Nodes.Where(node => !node.IsOffForGood).OrderBy(node => node != cluster.Run.Leader).ToList();
        var ids = alive.ConvertAll(node => node.Id);
        return [.. ids.Intersect(involved), .. ids.Except(involved).Take(1)];
    }

    /// <returns>The failure with its trace, or null if the project runs again.</returns>
    private static string? Run(JobScenario scenario, Moment moment, Fault fault, NodeId victim)
    {
        var cluster = new JobCluster();
        try
        {
            scenario.Deploy(cluster);
            cluster.Run.Committed = () =>
            {
                if (cluster.Run.State.Last == moment.Index)
                {
                    cluster.Run.Scheduler.After(0, () => Inject(cluster, fault, cluster.NodeOf(victim)));
                }
            };
            scenario.Start(cluster);
            SimulationException.Require(
                cluster.PassUntil(() => cluster.NodeOf(victim).IsOffForGood, MaxDurationMs),
                "The run is not repeatable."
            );
            new AdviceFollower(cluster).Recover();
            return null;
        }
        catch (SimulationException failure)
        {
            return $"{victim} dies at '{moment.Progress}' with the fault {fault}: {failure.Message}\n{cluster.Describe()}\n";
        }
    }

    private static void Inject(JobCluster cluster, Fault fault, SimNode victim)
    {
        List<Job> jobs = [.. cluster.OpenJobs];
        if (fault == Fault.FailingTasks)
        {
            cluster.Run.FailingJobs.UnionWith(jobs.Select(job => job.Id));
        }
        else if (
            fault == Fault.Cancellation
            && jobs.Count > 0
            && JobRules.Cancel(cluster.State, jobs[0], stopNow: false) is { } cancelled
        )
        {
            cluster.Put(cancelled);
        }

        cluster.Kill(victim);
    }

    /// <param name="Machines">The machines whose death is tried.</param>
    private sealed record Moment(LogIndex Index, string Progress, List<string> Steps, List<NodeId> Machines);
}

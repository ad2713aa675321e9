using Pryvd.Model.Components;
using Xunit.Abstractions;

namespace Simulation.Data;

/// <summary>S11: every pair of operations on one instance, with the second one started at each step of the first.</summary>
public sealed class OperationPairTests(ITestOutputHelper output)
{
    private const int MaxDurationMs = 60_000;

    /// <summary>An operation is over when the state has not changed for this long and nothing is left to do.</summary>
    private const int QuietMs = 4_000;

    /// <summary>Without SIM_SEEDS, which CI and <c>make sim</c> set, each pair is tried at every third step only.</summary>
    private const int QuickStride = 3;

    private static readonly InstanceId Instance = new(DataOptions.Name, 0);
    private static readonly DataOptions Options = new(HomePolicy.Standby, RollsDataBack: true, Freezes: true, Count: 1);

    public static TheoryData<string> Operations => [.. DataOperations.All.Select(operation => operation.Name)];

    [Theory]
    [Trait("Length", "Slow")]
    [MemberData(nameof(Operations))]
    public void Any_operation_may_start_at_any_step_of(string first)
    {
        var steps = FindSteps(DataOperations.Named(first));
        output.WriteLine(string.Join('\n', steps));
        Assert.True(steps.Count > 1, $"'{first}' did nothing");
        var stride = MixedOperationTests.Setting("SIM_SEEDS") is null ? QuickStride : 1;
        var cases =
            from step in steps.Index()
            from second in DataOperations.All.Index()
            where (step.Index + second.Index) % stride == 0
            select (Step: step.Item, Second: second.Item);
        var failures = cases
            .AsParallel()
            .AsOrdered()
            .Select(item => Run(DataOperations.Named(first), item.Step, item.Second))
            .OfType<string>()
            .ToList();
        failures.ForEach(failure => output.WriteLine(failure.Split('\n')[0]));
        if (Environment.GetEnvironmentVariable("SIM_TRACES") is { } folder)
        {
            File.WriteAllLines(Path.Combine(folder, $"pairs-{first.Replace(' ', '-')}.txt"), failures);
        }

        Assert.True(failures.Count == 0, failures.FirstOrDefault());
    }

    /// <summary>Runs the operation alone and notes each moment at which it has come further. Runs are repeatable.</summary>
    private static List<Step> FindSteps(DataOperation operation)
    {
        using var run = Begin(operation);
        var began = run.Cluster.Scheduler.Now;
        List<Step> steps = [new(0, Progress(run))];
        var isOver = run.PassUntil(
            () =>
            {
                var elapsedMs = run.Cluster.Scheduler.Now - began;
                if (Progress(run) is var progress && !steps.Exists(step => step.Progress == progress))
                {
                    steps.Add(new Step(elapsedMs, progress));
                }

                var isBusy = run.HasPendingSteps || run.OpenJobOn(Instance) is not null;
                var isDown = run.State.Running.Assignments.Find(Instance) is { } home && !run.MachineOf(home.Node).Node.IsUp;
                return !isBusy && !isDown && elapsedMs - steps[^1].AfterMs > QuietMs;
            },
            MaxDurationMs
        );
        Assert.True(isOver || steps.Count > 1, run.Trace(60));
        return steps;

        string Progress(DataRun current) =>
            operation.Name == "standby round"
                ? $"in a round: {current.Machines.Any(machine => machine.Standbys.IsInRound)}"
                : $"{StateChanges.Progress(current.State)}; machines up: {current.Machines.Count(machine => machine.Node.IsUp)}";
    }

    /// <returns>The failure with its trace; null if all rules held.</returns>
    private static string? Run(DataOperation first, Step step, DataOperation second)
    {
        using var run = Begin(first);
        try
        {
            run.Pass(step.AfterMs);
            second.Start(run, Instance);

            // The faults that belong to the operations last until the cluster has reacted to them.
            run.Pass(1_000);
            run.PassUntil(() => run.State.Running.Assignments.All.All(item => run.MachineOf(item.Node).Node.IsUp), MaxDurationMs);
            new Healing(run).Require();
            return null;
        }
        catch (SimulationException failure)
        {
            return $"'{second.Name}' {step.AfterMs} ms after '{first.Name}': {failure.Message}\n{run.Trace(90)}";
        }
    }

    /// <summary>An instance that has a backup, a standby, a previous version and a copy from before the update.</summary>
    internal static DataRun Begin(DataOperation first)
    {
        var run = new DataRun(seed: 1, Options);
        try
        {
            Assert.True(run.PassUntil(() => run.Checker[Instance].LastAcknowledgedMs > 0 && IsServing(), MaxDurationMs));
            run.Operator.Backup(Instance);
            Assert.True(run.PassUntil(() => run.OpenJobOn(Instance) is null, MaxDurationMs));
            run.Operator.Update(fails: false);
            Assert.True(run.PassUntil(() => run.Component!.Update.Stage == UpdateStage.None, MaxDurationMs), run.Trace(60));
            run.PassUntil(() => !run.Machines.Any(machine => machine.Standbys.IsInRound), MaxDurationMs);
            first.Start(run, Instance);
            return run;
        }
        catch
        {
            run.Dispose();
            throw;
        }

        bool IsServing() =>
            run.State.Running.Assignments.Find(Instance) is { } assignment && run.State.Running.IsServing(assignment);
    }

    private sealed record Step(long AfterMs, string Progress);
}

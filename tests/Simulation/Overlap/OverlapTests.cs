using Pryvd.Model.Components;
using Pryvd.Planning;
using Simulation.Components;

namespace Simulation.Overlap;

/// <summary>R14: updates, drains, moves, rolls and failures that overlap keep the budget and the approved version.</summary>
public sealed class OverlapTests
{
    private const int StepMs = 20;
    private const int MaxFailures = 8;

    [Fact]
    public void Overlapping_operations_never_take_a_service_down()
    {
        var stops = 0;
        var seeds = Seeds();
        var failures = new List<string>();
        foreach (var seed in seeds)
        {
            var run = new ComponentRun(seed, nodes: 3 + (int)(seed % 2), drift: 0.005, isCalm: true)
            {
                StepMs = StepMs,
                HasPromises = false,
                Writes = true,
            };
            try
            {
                stops += Run(run);
            }
            catch (Exception failure)
            {
                var log = run
                    .LogLines.Where(line => line.Contains("operator", StringComparison.Ordinal))
                    .Concat(run.LogLines.TakeLast(seeds.Count == 1 ? 200 : 0));
                failures.Add($"{failure.Message}\nSIM_COMPONENT_SEED={seed}\n{string.Join('\n', log)}\n{Describe(run)}\n");
            }

            if (failures.Count >= (Environment.GetEnvironmentVariable("SIM_ONE_FAILURE") is null ? MaxFailures : 1))
            {
                break;
            }
        }

        Assert.True(failures.Count == 0, string.Join('\n', failures));
        Assert.True(stops >= seeds.Count, $"only {stops} instances were stopped");
    }

    private static List<ulong> Seeds()
    {
        if (ulong.TryParse(Environment.GetEnvironmentVariable("SIM_COMPONENT_SEED"), out var only))
        {
            return [only];
        }

        var count = int.TryParse(Environment.GetEnvironmentVariable("SIM_COMPONENT_SEEDS"), out var given) ? given : 60;
        return [.. Enumerable.Range(1, count).Select(seed => (ulong)seed)];
    }

    /// <returns>The number of instances that were stopped on purpose.</returns>
    private static int Run(ComponentRun run)
    {
        run.RaiseVersion();
        var person = new OverlapOperator(run);
        person.Install();
        run.Advance(12_000);
        SimulationException.Require(OverlapChecks.IsSettled(run.State.Newest), "the service has not started");
        var checks = new OverlapChecks(run, person);
        var survivors = new HashSet<(int Node, InstanceId Instance, long Run)>();
        CrashNewProcesses(run, person, survivors);
        void Advance(int ms)
        {
            for (var end = run.Scheduler.Now + ms; run.Scheduler.Now < end; )
            {
                run.Advance(StepMs);
                CrashNewProcesses(run, person, survivors);
                checks.Tick();
                if (run.Scheduler.Now % 5_000 == 0)
                {
                    person.Respread();
                }
            }
        }

        for (var round = 0; round < 2; round++)
        {
            for (var left = 2 + run.Next(2); left > 0; left--)
            {
                person.DoSomething();
                Advance(run.Delay(run.Next(2) == 0 ? 100 : 4_000));
            }

            Advance(run.Delay(20_000));
        }

        AwaitAlerts(checks, Advance);
        run.Log("operator: repairs everything");
        person.Repair();
        person.DeployFix();
        for (var waited = 0; !OverlapChecks.IsSettled(run.State.Newest); waited += 2)
        {
            SimulationException.Require(waited < 180, "the service has not recovered");
            Advance(2_000);
            person.Repair();
        }

        SimulationException.Require(
            !run.LogLines.Any(line => line.Contains("failed validation", StringComparison.Ordinal)),
            run.LogLines.FirstOrDefault(line => line.Contains("failed validation", StringComparison.Ordinal)) ?? ""
        );
        return checks.Stops;
    }

    private static void AwaitAlerts(OverlapChecks checks, Action<int> advance)
    {
        for (var waited = 0; ; waited += 10)
        {
            advance(10_000);
            try
            {
                checks.RequireAlerts();
                return;
            }
            catch (SimulationException) when (waited < 180)
            {
                // The work may still be in progress.
            }
        }
    }

    /// <summary>A fault affects only the processes that start after it, as a wrong variable does.</summary>
    private static void CrashNewProcesses(ComponentRun run, OverlapOperator person, HashSet<(int, InstanceId, long)> survivors)
    {
        foreach (var node in run.Nodes)
        {
            foreach (var process in node.Alive.Where(alive => alive.Instance.Component == OverlapOperator.Name).ToList())
            {
                var key = (node.Number, process.Instance, process.Run);
                if (person.Faulty.Contains(node) && !survivors.Contains(key))
                {
                    node.Crash(process.Instance, process.Run);
                }
                else
                {
                    survivors.Add(key);
                }
            }
        }
    }

    private static string Describe(ComponentRun run)
    {
        var state = run.State.Newest;
        var component = state.Running.Components[OverlapOperator.Name];
        var waits = run.Leader?.LeaderLoop.Input is { } input ? Planner.Plan(input).Waits : [];
        return string.Join(
            '\n',
            (string[])
                [
                    $"version {component.Version}, approved {component.Approved}, {component.Spec.Home}, {component.Update}, {component.Blocked}",
                    string.Join(", ", state.Nodes.Active.Select(node => $"{node.Name} {node.State}")),
                    .. state.Running.Assignments.ForComponent(component.Name).Select(item => OverlapChecks.Describe(state, item)),
                    .. state.Jobs.Values.Select(job => $"job {job.Id} {job.Kind} {job.State} {job.Step}: {job.Message}"),
                    .. waits.Select(wait => $"{wait}"),
                ]
        );
    }
}

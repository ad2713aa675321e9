using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Postgres;

namespace Pryvd.Agent.Replicas;

/// <summary>
/// Runs collations.sh in each PostgreSQL on this node whose image, data or role has changed, and reports the databases that it
/// could not repair.
/// </summary>
internal sealed class CollationRepairs(AgentContext context)
{
    private const string Hook = "collations";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(30);

    private readonly Dictionary<Start, Task<bool>> _repairs = [];

    public PeriodicTask Periodic => new("repairing the indexes of databases", TimeSpan.FromSeconds(1), RunAsync);

    private static string TaskOf(Start start) => $"{Hook} of {start.Instance}";

    private Dictionary<Start, Assignment> FindDatabases() =>
        context
            .Session.Store.Read()
            .State.Running.Assignments.On(context.Self.Node)
            .SelectMany(PartAssignments.For)
            .Where(process => process is { Wanted: true, Spec.Image: not null })
            .Where(process => PostgresImage.MajorOf(process.Spec) > 0 && !RunOnce.AppliesTo(process.Spec))
            .ToDictionary(process => new Start(
                process.Instance,
                process.Generation,
                process.RunVersion,
                process.Restart,
                process.History.Lineage,
                process.Role
            ));

    private async Task RunAsync(CancellationToken cancel)
    {
        var databases = FindDatabases();
        foreach (var ended in _repairs.Keys.Except(databases.Keys).ToList())
        {
            _repairs.Remove(ended);
            context.Session.Problems.Set(TaskOf(ended), null);
        }

        foreach (var start in databases.Keys)
        {
            if (!_repairs.TryGetValue(start, out var repair))
            {
                _repairs[start] = RepairAsync(start, cancel);
            }
            else if (repair.IsCompleted && !await repair)
            {
                var warning = new NodeWarning(NodeWarningKind.CollationChanged, $"{start.Instance.Parent.First}");
                context.Session.Problems.Set(TaskOf(start), warning);
            }
        }
    }

    /// <returns>False if indexes with the wrong order remain.</returns>
    private async Task<bool> RepairAsync(Start start, CancellationToken cancel)
    {
        var delay = PollInterval;
        while (FindDatabases().TryGetValue(start, out var database))
        {
            if (await IsRunningAsync(database, cancel))
            {
                var command = new HookSpec(["sh", "-c", Placeholders.Escape(ReplicaScripts.Collations)], SpecLimits.DayMs);
                var spec = database.Spec with { Hooks = new Dictionary<string, HookSpec> { [Hook] = command } };
                var outcome = await context.Hooks.RunAsync(
                    database with
                    {
                        Spec = spec,
                    },
                    Hook,
                    HookRunner.NoVariables,
                    readsOutput: true,
                    cancel
                );
                if (outcome.Error is null)
                {
                    return outcome.Output.Trim() != "failed";
                }

                delay = delay * 2 < MaxRetryDelay ? delay * 2 : MaxRetryDelay;
            }

            await Task.Delay(delay, context.Session.Clock, cancel);
        }

        return true;
    }

    /// <summary>The container of the previous version may still be running.</summary>
    private async Task<bool> IsRunningAsync(Assignment database, CancellationToken cancel)
    {
        try
        {
            var runs = (await context.Driver.ListAsync(cancel)).Where(run =>
                run.Instance == database.Instance && run.End is null
            );
            return runs.MinBy(run => run.Run)?.SpecVersion == database.RunVersion;
        }
        catch (DriverException)
        {
            return false;
        }
    }

    private sealed record Start(
        InstanceId Instance,
        long Generation,
        long Version,
        long Restart,
        long Lineage,
        InstanceRole Role
    );
}

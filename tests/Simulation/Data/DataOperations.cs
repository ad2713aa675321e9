using Pryvd.Model.Components;

namespace Simulation.Data;

/// <summary>All operations on data. Each starts on one instance, with random arguments, and returns at once.</summary>
internal static class DataOperations
{
    public const int MaxCount = 2;

    public static readonly IReadOnlyList<DataOperation> All =
    [
        new("move", Move),
        new("standby round", (run, _) => run.Machines.ToList().ForEach(machine => machine.Standbys.MakeDue())),
        new("failover", Failover),
        new("reboot", (run, instance) => OnHome(run, instance, home => run.Faults.Reboot(home, awayMs: 25_000))),
        new("update", (run, _) => run.Operator.Update(fails: false)),
        new("failing update", (run, _) => run.Operator.Update(fails: true)),
        new("rollback", (run, _) => run.Operator.Rollback()),
        new("data rollback", (run, _) => run.Operator.RollbackWithData()),
        new("delete and undo", DeleteAndUndo),
        new("scale", Scale),
        new("backup", (run, instance) => run.Operator.Backup(instance)),
        new("restore", Restore),
        new("drain", Drain),
        new("decommission", Decommission),
        new("adopt", Adopt),
        new("cancel", Cancel),
    ];

    public static DataOperation Named(string name) => All.Single(operation => operation.Name == name);

    /// <summary>Mostly the home of the instance or the keeper of its standby, because faults matter most there.</summary>
    public static DataMachine PickMachine(DataRun run, InstanceId instance)
    {
        var assignment = run.State.Running.Assignments.Find(instance);
        var node = run.Cluster.Next(5) switch
        {
            0 or 1 => assignment?.Node,
            2 or 3 => assignment?.Standby,
            _ => null,
        };
        return node is { } id ? run.MachineOf(id) : run.Pick(run.Machines)!;
    }

    private static void Move(DataRun run, InstanceId instance)
    {
        var home = run.State.Running.Assignments.Find(instance)?.Node;
        var target = run.Pick(run.Machines.Where(machine => machine.Id != home && !run.Faults.IsLost(machine)));
        run.Operator.Move(instance, target, keepsSource: run.Cluster.Next(2) == 0);
    }

    /// <summary>The home fails for long enough. A person asks for the failover, unless it starts by itself.</summary>
    private static void Failover(DataRun run, InstanceId instance) => OnHome(run, instance, home =>
        {
            if (run.Options.Home == HomePolicy.Standby)
            {
                run.Faults.CutPower(home, awayMs: 40_000);
            }
            else if (run.Faults.MayLoseMachine)
            {
                run.Faults.Destroy(home);
                run.When(() => run.IsKnownDead(home), () => run.Operator.Failover(instance));
            }
        });

    private static void DeleteAndUndo(DataRun run, InstanceId instance)
    {
        run.Operator.Delete();
        After(run, run.Cluster.Delay(12_000), run.Operator.UndoDelete);
    }

    private static void Scale(DataRun run, InstanceId instance)
    {
        run.Operator.Scale(instance.Number);
        After(run, run.Cluster.Delay(12_000), () =>
            run.Operator.Scale(instance.Number + 1 + run.Cluster.Next(MaxCount - instance.Number))
        );
    }

    private static void Restore(DataRun run, InstanceId instance)
    {
        if (run.Pick(run.Backups.Where(backup => backup.Instance == instance)) is { } backup)
        {
            run.Operator.Restore(backup);
        }
    }

    private static void Drain(DataRun run, InstanceId instance)
    {
        var machine = PickMachine(run, instance);
        run.Operator.Drain(machine);
        After(run, 10_000 + run.Cluster.Delay(15_000), () => run.Operator.EndDrain(machine));
    }

    private static void Decommission(DataRun run, InstanceId instance)
    {
        var machine = PickMachine(run, instance);
        if (run.Faults.MayLoseMachine || machine.IsDestroyed)
        {
            run.Operator.Decommission(machine);
        }
    }

    /// <summary>The home goes missing, and a person gives the instance that folder or another copy on the same node.</summary>
    private static void Adopt(DataRun run, InstanceId instance) => OnHome(run, instance, home =>
        {
            if (run.Faults.MisplaceHome(home, instance) is not { } misplaced)
            {
                return;
            }

            var retired = Directory
                .GetDirectories(Path.GetDirectoryName(misplaced)!, $"{instance.Number}.moved-*")
                .Order(StringComparer.Ordinal);
            var folder = run.Pick(retired.Append(misplaced))!;
            run.When(IsLost, () => run.Operator.Adopt(instance, home, folder));

            bool IsLost() =>
                run.State.Running.Assignments.Find(instance) is { } assignment
                && run.State.Running.StatusOf(assignment) is { State: InstanceState.DataLost };
        });

    /// <summary>Cancels a job. If none is open, it starts a move to cancel.</summary>
    private static void Cancel(DataRun run, InstanceId instance)
    {
        if (run.Pick(run.State.Jobs.Values.Where(job => job.IsOpen)) is { } open)
        {
            run.Operator.Cancel(open);
            return;
        }

        Move(run, instance);
        After(run, run.Cluster.Delay(3_000), () =>
        {
            if (run.OpenJobOn(instance) is { } job)
            {
                run.Operator.Cancel(job);
            }
        });
    }

    private static void OnHome(DataRun run, InstanceId instance, Action<DataMachine> action)
    {
        if (
            run.State.Running.Assignments.Find(instance) is { } assignment
            && run.Faults.IsAvailable(run.MachineOf(assignment.Node))
        )
        {
            action(run.MachineOf(assignment.Node));
        }
    }

    private static void After(DataRun run, int delayMs, Action action)
    {
        var dueMs = run.Cluster.Scheduler.Now + delayMs;
        run.When(() => run.Cluster.Scheduler.Now >= dueMs && run.HasLeader, action, int.MaxValue);
    }
}

internal sealed record DataOperation(string Name, Action<DataRun, InstanceId> Start);

using System.Globalization;
using System.Text.RegularExpressions;
using Pryvd.Alerts;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Planning;
using Simulation.Components;

namespace Simulation.Data;

/// <summary>
/// Ends all faults and requires that the cluster heals, by itself or by commands that <c>pryvd status</c> names.
/// </summary>
internal sealed partial class Healing(DataRun run)
{
    private const int MaxRounds = 12;
    private const int RoundMs = 25_000;

    /// <summary>Longer than the interval at which the leader repeats a job that failed.</summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMinutes(11);

    private readonly Dictionary<string, int> _attempts = [];

    public void Require()
    {
        run.Note("== the faults end");
        run.Operator.LastRejection = "";
        run.Faults.End();
        run.PassUntil(() => !run.HasPendingSteps && run.HasLeader, 60_000);
        run.Faults.End();
        for (var round = 0; round < MaxRounds; round++)
        {
            UndoOwnCommands();
            if (run.PassUntil(() => FindError() is null, RoundMs))
            {
                return;
            }

            if (!FollowStatus())
            {
                run.Skip(RetryInterval);
            }
        }

        throw new SimulationException($"The cluster does not heal: {FindError()}. Status says:\n{string.Join('\n', Status())}\n");
    }

    /// <summary>
    /// The operator wants the component to run on ordinary nodes in the end, so that all data is opened once more.
    /// </summary>
    private void UndoOwnCommands()
    {
        run.Operator.UndoDelete();
        if (run.Component is { Spec.Count: 0 })
        {
            run.Operator.Scale(1);
        }

        if (run.Component is { } component && component.Spec.Command.Contains(ComponentRun.Unhealthy) && !WillRollBack(component))
        {
            run.Operator.Update(fails: false);
        }

        foreach (var node in run.State.Nodes.Active.Where(node => node.State == NodeState.Draining))
        {
            run.Operator.EndDrain(run.MachineOf(node.Id));
        }

        // A move waits for its target for half an hour of the leader's own clock, which skipping time does not advance.
        var destroyed = run.Machines.Where(machine => machine.IsDestroyed).Select(machine => $"{machine}").ToList();
        run.State.Jobs.Values.Where(job =>
                job is { State: JobState.Running, Step: "copy" } && destroyed.Contains(job.Get(JobField.Text("to")))
            )
            .ToList()
            .ForEach(run.Operator.Cancel);
    }

    /// <summary>A failing version stays if a person brought it back, or if no version is known to have run before it.</summary>
    private bool WillRollBack(Component component) =>
        component.Update.IsTrial && run.State.Running.Versions.LastThatRan(component) is not null;

    private string? FindError()
    {
        if (run.State.Jobs.Values.FirstOrDefault(job => job.IsOpen) is { } open)
        {
            return $"job {open.Id} ({open.Kind}) is still at {open.Step}: {open.Message}";
        }

        if (run.Component is not { Deleting: false, Update.Stage: UpdateStage.None } component)
        {
            return "the component is deleted, or its update has not ended";
        }

        return component
            .Spec.Instances()
            .Select(instance => FindError(component, instance))
            .FirstOrDefault(error => error is not null);
    }

    private string? FindError(Component component, InstanceId instance)
    {
        if (run.State.Running.Assignments.Find(instance) is not { } assignment)
        {
            return $"{instance} has no node";
        }

        var program = run.MachineOf(assignment.Node).ProgramOf(instance);
        var model = run.Checker[instance];
        if (
            program is null
            || run.Cluster.Scheduler.Now - model.LastAcknowledgedMs > 500
            || !run.State.Running.IsServing(assignment)
        )
        {
            return $"{instance} takes no writes";
        }

        if (program.Format != SimProgram.FormatOf(component.Spec.Command))
        {
            return $"{instance} runs another version than its component";
        }

        var standby = assignment.Standby is { } standbyNode ? run.MachineOf(standbyNode) : null;
        var copy = standby is { Node.IsUp: true } ? standby.Standbys.FreshCopyOf(instance) : null;
        var isCurrent =
            assignment.History.Sync.InSync == run.Options.IsContinuous
            && copy is { } data
            && model.IsOn(model.Current, data)
            && run.Cluster.Scheduler.Now - model.History[data].TimeMs < 2 * DataOptions.StandbyIntervalMs;
        return isCurrent ? null : $"{instance} has no current standby";
    }

    /// <summary>The notices, and what the commands say that notices refer to for more.</summary>
    private List<string> Status()
    {
        var texts = InstanceAlerts.Collect(run.State, run.Cluster.NowMs).Select(notice => notice.Text).ToList();
        var halted = run.State.Jobs.Values.Where(item => item.State is JobState.Halted or JobState.Waiting);
        texts.AddRange(halted.Select(item => $"'pryvd job approve {item.Id}' 'pryvd job cancel {item.Id}'"));
        if (run.HasLeader && texts.Count > 0)
        {
            texts.AddRange(Planner.Plan(run.Cluster.Leader!.LeaderLoop.Input!).Waits.Select(wait => wait.Reason));
        }

        // The answer to a command that status named may name the next one.
        var failed = run.State.Jobs.Values.LastOrDefault() is { State: JobState.Failed, Cause: DataOperator.Cause } job
            ? job.Message
            : "";
        return _attempts.Count == 0 ? texts : [.. texts, run.Operator.LastRejection, failed];
    }

    /// <summary>Runs the first named command among those that were tried least often.</summary>
    /// <returns>False if status names no command that has not been tried.</returns>
    private bool FollowStatus()
    {
        var commands = Status()
            .SelectMany(text => NamedCommand().Matches(text))
            .Select(match => match.Groups[1].Value)
            .Where(command => ActionOf(command) is not null)
            .ToList();
        if (commands.MinBy(command => _attempts.GetValueOrDefault(command)) is not { } chosen)
        {
            return false;
        }

        run.Note($"== status names 'pryvd {chosen}'");
        run.Count("command from status");
        ActionOf(chosen)!();
        _attempts[chosen] = _attempts.GetValueOrDefault(chosen) + 1;
        return _attempts[chosen] == 1;
    }

    private Action? ActionOf(string command) =>
        command.Split(' ') switch
        {
            ["component", "failover", var name, ..] => () => Each(name, run.Operator.Failover),
            ["backup", "restore", var name, ..] => () => Each(name, RestoreNewest),
            ["component", "forget-data", var name, ..] => () => Each(name, run.Operator.ForgetData),
            ["component", "adopt", var name, "--from", var from, ..] when from.Contains("homes/", StringComparison.Ordinal) =>
                () => Each(name, instance => Adopt(instance, from)),
            ["component", "rollback", _, "--data", ..] => run.Operator.RollbackWithData,
            ["component", "rollback", _, "--to", var version] => () =>
                run.Operator.Rollback(long.Parse(version, CultureInfo.InvariantCulture)),
            ["component", "rollback", ..] => () => run.Operator.Rollback(),
            ["node", "decommission", var name, ..] when FindMachine(name) is { IsDestroyed: true } machine => () =>
                run.Operator.Decommission(machine),
            ["job", "approve", var id] => () => run.Operator.Approve(JobOf(id)),
            ["job", "cancel", var id, ..] => () => run.Operator.Cancel(JobOf(id)),
            _ => null,
        };

    /// <summary>A placeholder such as <c>INSTANCE</c> or <c>--lost</c> stands for all instances that do not run.</summary>
    private void Each(string name, Action<InstanceId> action)
    {
        var down = run.State.Running.Assignments.All.Where(item => run.MachineOf(item.Node).ProgramOf(item.Instance) is null);
        List<InstanceId> instances = InstanceId.TryParse(name, out var named) ? [named] : [.. down.Select(item => item.Instance)];
        instances.ForEach(action);
    }

    private void RestoreNewest(InstanceId instance)
    {
        if (run.Backups.FindLast(backup => backup.Instance == instance) is { } backup)
        {
            run.Operator.Restore(backup);
        }
    }

    private void Adopt(InstanceId instance, string from)
    {
        var machine = FindMachine(from.Split(':')[0]) ?? run.MachineOf(run.State.Running.Assignments.Find(instance)!.Node);
        run.Operator.Adopt(instance, machine, Path.Combine(machine.Paths.Data, from.Split(':')[^1]));
    }

    private DataMachine? FindMachine(string name) => run.Machines.FirstOrDefault(machine => $"{machine}" == name);

    private Job JobOf(string id) => run.State.Jobs[long.Parse(id, CultureInfo.InvariantCulture)];

    [GeneratedRegex("'pryvd ([^']+)'")]
    private static partial Regex NamedCommand();
}

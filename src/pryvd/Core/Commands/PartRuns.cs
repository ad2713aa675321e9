using System.Collections.Immutable;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Commands;

/// <summary>
/// Starts and ends the runs of scheduled parts. A run changes neither the health of its instance nor
/// <see cref="Assignment.Changed"/>, so it disturbs no update, move or failover.
/// </summary>
internal static class PartRuns
{
    /// <summary>Returns the commands that start the runs that are due. Runs that were missed are made up for by one.</summary>
    public static IEnumerable<ChangeComponent> Due(ClusterState state, long nowMs) =>
        from component in state.Running.Components.Values
        where component is { Stopped: false, Deleting: false } && component.Spec.Parts.Any(part => part.Schedule is not null)
        from instance in state.Running.Assignments.ForComponent(component.Name)
        where state.Nodes.Find(instance.Node) is { IsUnresponsive: false, IsRemoved: false }
        from item in PartSchedule.AllOf(instance)
        where item.Schedule.Run == 0 && item.Schedule.NextMs(state, instance, item.Part) <= nowMs
        select new ChangeComponent
        {
            Name = component.Name,
            RunPart = new RunPart { Ordinal = instance.Instance.Number, Part = item.Part.Name },
        };

    public static CommandReply Start(StateTransaction transaction, string component, RunPart command)
    {
        var id = InstanceId.FromNumber(component, command.Ordinal);
        var name = $"{id}/{Clip.To(command.Part, Names.MaxName)}";
        if (transaction.State.Running.Assignments.Find(id) is not { Wanted: true } instance)
        {
            return Reply.Conflict($"{id} is not running; 'pryvd component show {component}' shows its state");
        }

        if (PartSchedule.AllOf(instance).FirstOrDefault(item => item.Part.Name == command.Part).Schedule is not { } schedule)
        {
            return Reply.Conflict($"{name} has no schedule; 'pryvd component restart {name}' restarts a service");
        }

        if (instance.IsStopped(command.Part))
        {
            return Reply.Conflict($"{name} is stopped; 'pryvd start {component}/{command.Part}' resumes its schedule");
        }

        if (schedule.Run > 0)
        {
            return Reply.Conflict($"{name} is running now; 'pryvd logs {name} -f' follows its output");
        }

        Put(transaction, instance, command.Part, schedule with { Run = transaction.Index.Value, CheckedMs = transaction.TimeMs });
        return Reply.Ok();
    }

    /// <summary>Ignores a run that has already been recorded, because a node repeats its report until it sees the record.</summary>
    public static void End(StateTransaction transaction, InstanceId id, EndedRun ended)
    {
        var instance = transaction.State.Running.Assignments.Find(id)!;
        if (instance.PartSchedules.GetValueOrDefault(ended.Part) is { Run: > 0 } schedule && schedule.Run == ended.Run)
        {
            var run = new PastRun(schedule.CheckedMs, transaction.TimeMs, ended.Failure);
            Put(
                transaction,
                instance,
                ended.Part,
                new PartSchedule(0, transaction.TimeMs, ScheduledRuns.Append(schedule.Runs, run))
            );
        }
    }

    /// <summary>Returns the runs of those parts that still have a schedule in a spec.</summary>
    public static ImmutableSortedDictionary<string, PartSchedule> Retain(Assignment old, ComponentSpec spec) =>
        old.PartSchedules.RemoveRange(
            old.PartSchedules.Keys.Except(spec.Parts.Where(part => part.Schedule is not null).Select(part => part.Name))
        );

    /// <summary>Ends the current runs of some parts, and lets their schedules begin anew.</summary>
    public static Assignment Reset(Assignment instance, IReadOnlyList<string> parts, long nowMs) =>
        instance with
        {
            PartSchedules = instance.PartSchedules.SetItems(
                PartSchedule
                    .AllOf(instance)
                    .Where(item => parts.Contains(item.Part.Name))
                    .Select(item => KeyValuePair.Create(item.Part.Name, item.Schedule with { Run = 0, CheckedMs = nowMs }))
            ),
        };

    private static void Put(StateTransaction transaction, Assignment instance, string part, PartSchedule schedule) =>
        transaction.Put(instance with { PartSchedules = instance.PartSchedules.SetItem(part, schedule) });
}

using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>
/// Decides the planned action for instances that run on a schedule. An instance is started when it is due. If it is still running
/// at its next start time, it is not interrupted and that start is skipped. If starts were missed for any other reason, the
/// instance runs once to catch up.
/// </summary>
internal static class ScheduledRuns
{
    public static ClassifiedInstance Classify(PlanInput input, Component component, Assignment assignment, Node node)
    {
        var schedule = component.Spec.Schedule!;
        var status = input.Running.StatusOf(assignment);
        if (assignment.Wanted && assignment.Spec.Schedule is not null)
        {
            return RunOnce.IsDone(assignment, status) || RunOnce.HasFailedPermanently(assignment, status)
                ? new ClassifiedInstance(
                    assignment.Instance,
                    component,
                    assignment,
                    Bucket.Stop,
                    "the project's run has finished"
                )
                : new ClassifiedInstance(assignment.Instance, component, assignment, Bucket.Keep, assignment.Reason);
        }

        if (assignment.SpecVersion != component.Version)
        {
            return new ClassifiedInstance(
                assignment.Instance,
                component,
                assignment,
                Bucket.Update,
                $"it runs version {assignment.SpecVersion} of {component.Name}, and the desired version is "
                    + $"{component.Version}"
            );
        }

        var next = CronSchedule.Next(schedule, input.State.PastMs(assignment.ScheduleCheckedMs));
        return node.State == NodeState.Ready && next <= input.TimeMs
            ? new ClassifiedInstance(
                assignment.Instance,
                component,
                assignment,
                Bucket.Start,
                $"the scheduled run is due ({schedule.At}, {schedule.Zone})"
            )
            : new ClassifiedInstance(assignment.Instance, component, assignment, Bucket.Keep, assignment.Reason)
            {
                DueMs = node.State == NodeState.Ready ? next : null,
            };
    }
}

using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>
/// Classifies instances that run on a schedule. An instance is started when it is due. An execution that outlasts the interval is
/// not interrupted, and the start times it overlaps are skipped. Start times missed for other reasons result in a single catch-up
/// execution.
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
                ? new ClassifiedInstance(assignment.Instance, component, assignment, Bucket.Stop, "its run has finished")
                : new ClassifiedInstance(assignment.Instance, component, assignment, Bucket.Keep, assignment.Reason);
        }

        if (assignment.SpecVersion != component.Version)
        {
            return new ClassifiedInstance(
                assignment.Instance,
                component,
                assignment,
                Bucket.Update,
                $"it runs version {assignment.SpecVersion} of {component.Name}, and the desired version is {component.Version}"
            );
        }

        var next = CronSchedule.Next(schedule, input.State.PastMs(assignment.ScheduleCheckedMs));
        return node.State == NodeState.Ready && next <= input.TimeMs
            ? new ClassifiedInstance(
                assignment.Instance,
                component,
                assignment,
                Bucket.Start,
                $"it is due ({schedule.At}, {schedule.Zone})"
            )
            : new ClassifiedInstance(assignment.Instance, component, assignment, Bucket.Keep, assignment.Reason)
            {
                DueMs = node.State == NodeState.Ready ? next : null,
            };
    }
}

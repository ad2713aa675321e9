using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>
/// Classifies instances that run on a schedule. A run starts on its node when it is due. A run that lasts longer than the
/// interval is not interrupted, and the times that pass meanwhile are skipped. Times at which the run could not be started are
/// made up with one run.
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
                $"it has version {assignment.SpecVersion} of {component.Name}, and {component.Version} is wanted"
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

using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>
/// Classifies instances that run on a schedule. A run starts on its node when it is due. A run that lasts longer than the
/// interval is not interrupted, and the times that pass meanwhile are skipped. Times at which the run could not be started are
/// made up with one run.
/// </summary>
internal static class SetTimes
{
    public static Sorted Of(PlanInput input, Component component, Assignment held, Node node)
    {
        var schedule = component.Spec.Schedule!;
        var status = input.Running.StatusOf(held);
        if (held.Wanted && held.Spec.Schedule is not null)
        {
            return RunOnce.IsDone(held, status) || RunOnce.HasGivenUp(held, status)
                ? new Sorted(held.Instance, component, held, Bucket.Stop, "its run has finished")
                : new Sorted(held.Instance, component, held, Bucket.Keep, held.Reason);
        }

        if (held.SpecVersion != component.Version)
        {
            return new Sorted(held.Instance, component, held, Bucket.Update, $"it has version {held.SpecVersion} of {component.Name}, and {component.Version} is wanted");
        }

        var next = RunTimes.Next(schedule, input.State.PastMs(held.SeenMs));
        return node.State == NodeState.Ready && next <= input.TimeMs
            ? new Sorted(held.Instance, component, held, Bucket.Start, $"it is due ({schedule.At}, {schedule.Zone})")
            : new Sorted(held.Instance, component, held, Bucket.Keep, held.Reason) { DueMs = node.State == NodeState.Ready ? next : null };
    }
}

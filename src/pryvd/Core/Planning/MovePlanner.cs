using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>
/// Moves instances off an active node. An exclusive instance, which must never run twice, is reassigned only after its node has
/// confirmed that it stopped. Other instances are reassigned immediately. An instance is not stopped if no node can accept it.
/// </summary>
internal static class MovePlanner
{
    /// <summary>
    /// Moves a component's instances one at a time. Each move waits until the previous instance is serving on its new node.
    /// Draining a node therefore causes no more downtime than a rolling update. Instances that do not serve go first.
    /// </summary>
    public static void MoveAll(PlanBuilder builder, IReadOnlyList<ClassifiedInstance> leaving)
    {
        var busy = builder.InstancesOf(leaving[0].Component).FirstOrDefault(item => IsStarting(builder, item));
        foreach (
            var item in leaving
                .OrderBy(item => item.Assignment!.Wanted)
                .ThenBy(item => builder.Input.Running.IsServing(item.Assignment!))
        )
        {
            if (busy is not null && item.Assignment!.Wanted)
            {
                builder.Wait(item, $"{item.Reason}; one instance at a time, so this one waits for {busy.Instance}");
            }
            else if (
                builder.DestinationOf(item) is { } to
                && MoveHolds.Find(builder.Input.State, item.Assignment!, to) is { } hold
            )
            {
                builder.Wait(item, $"{item.Reason}; {hold.Reason}", hold.NeedsOperator);
            }
            else if (Move(builder, item) || !item.Assignment!.Wanted)
            {
                busy ??= item;
            }
        }
    }

    /// <returns>
    /// True if the instance is moving now or is being stopped for the move. False if the instance must wait, in which case the
    /// reason is added to the plan.
    /// </returns>
    public static bool Move(PlanBuilder builder, ClassifiedInstance item)
    {
        var assignment = item.Assignment!;
        if (!assignment.Spec.Exclusive)
        {
            return builder.Place(item, parallel: null);
        }

        if (assignment.Wanted)
        {
            return StopFirst(builder, item);
        }

        if (
            Buckets.WhenStopped(builder.Input, item.Component, assignment, Bucket.Move, item.Reason) is
            { Bucket: Bucket.Wait } waiting
        )
        {
            builder.Wait(waiting, waiting.Reason);
            return true;
        }

        return builder.Place(item, parallel: null);
    }

    /// <summary>
    /// Whether the instance was assigned to a responsive node and has not become healthy yet. <see cref="MoveHolds"/> covers
    /// the instances that have failed.
    /// </summary>
    private static bool IsStarting(PlanBuilder builder, ClassifiedInstance item) =>
        item is { Bucket: Bucket.Keep, Assignment: { Wanted: true } assignment }
        && builder.Input.State.Nodes.Find(assignment.Node) is { IsUnresponsive: false }
        && (builder.Input.Running.StatusOf(assignment)?.State ?? InstanceState.Pending)
            is InstanceState.Pending
                or InstanceState.Fetching
                or InstanceState.Preparing
                or InstanceState.Starting;

    private static Assignment? FindSwitchingDatabase(PlanInput input, Assignment assignment) =>
        input
            .Running.Assignments.On(assignment.Node)
            .FirstOrDefault(other =>
                other.Spec.Kind == MemberKind.Database
                && other.Spec.ProjectName == assignment.Instance.Component
                && AutomaticSwitchovers.IsImminent(input.State, other, input.TimeMs)
            );

    private static bool StopFirst(PlanBuilder builder, ClassifiedInstance item)
    {
        if (!builder.HasDestination(item))
        {
            builder.Wait(item, $"{item.Reason}, but the instance cannot be moved: {builder.WhyNoDestination(item)}");
            return false;
        }

        // The instance could not start without its database, so the two interruptions would add up to one long one.
        if (FindSwitchingDatabase(builder.Input, item.Assignment!) is { } database)
        {
            builder.Wait(item, $"{item.Reason}; the instance moves after the switchover of {database.Instance}");
            return false;
        }

        builder.Decide(item, DecisionAction.Stop, $"{item.Reason}: the instance is stopped here and will start on another node");
        return true;
    }
}

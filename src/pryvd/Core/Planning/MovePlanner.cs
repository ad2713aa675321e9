using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>
/// Moves instances off an active node. An exclusive instance, which must never run twice, is reassigned only after its node has
/// confirmed that it stopped. Other instances are reassigned immediately. An instance is stopped only if the budget allows it,
/// and if another node has room and can start it.
/// </summary>
internal static class MovePlanner
{
    /// <summary>Keeps the room that moves in progress need from everything that is planned later.</summary>
    /// <param name="own">The job that is looking for room. Younger jobs give way to it until they stop their instances.</param>
    public static void ReserveRoom(PlanBuilder builder, Job? own = null)
    {
        var state = builder.Input.State;
        foreach (
            var job in state.Jobs.Values.Where(job =>
                own is null || job.Id < own.Id || (job.Id > own.Id && JobRules.InstancesToStop(state, job).Any())
            )
        )
        {
            if (
                MoveJob.FindPendingMove(state, job) is var (assignment, to)
                && builder.Pool.Find(to.Id) is { Class: { } nodes } slot
            )
            {
                var ports = assignment
                    .Spec.Ports.Where(port => port.Fixed is not null)
                    .ToDictionary(port => port.Name, port => port.Fixed!.Value);
                nodes.Change(slot, changed =>
                    changed.Add(assignment.Instance, assignment.Spec.Resources, ports, starting: false)
                );
            }
        }

        foreach (var item in builder.Instances.Where(item => item.Assignment is { Wanted: false, Spec.Schedule: null }))
        {
            if (item.Bucket == Bucket.Move)
            {
                builder.Reserve(VersionChoice.For(builder, item)!);
            }
            else if (item.Bucket == Bucket.Update && RollingUpdate.MovesAway(builder, item))
            {
                builder.Reserve(item);
            }
        }
    }

    /// <summary>
    /// Moves the instances of draining nodes, beginning with those that do not serve. An instance that cannot leave now is
    /// started, updated and restarted where it is.
    /// </summary>
    public static void MoveAll(PlanBuilder builder)
    {
        var staying = new List<ClassifiedInstance>();
        foreach (var component in builder.In(Bucket.Move).GroupBy(item => item.Component.Name, StringComparer.Ordinal))
        {
            foreach (
                var item in component
                    .OrderBy(item => item.Assignment!.Wanted)
                    .ThenBy(item => builder.Input.Running.IsServing(item.Assignment!))
            )
            {
                var (assignment, node) = (item.Assignment!, builder.Input.State.Nodes.Find(item.Assignment!.Node)!);
                if (
                    !Move(builder, VersionChoice.For(builder, item)!, StopKind.Move)
                    && node.State == NodeState.Draining
                    && item.Component.Spec.Schedule is null
                )
                {
                    staying.Add(Buckets.OnReadyNode(item.Component, assignment, node));
                }
            }
        }

        builder.Reclassify(staying);
    }

    /// <summary>Takes the next step of a move, with the version in the item.</summary>
    /// <returns>False if the instance stays on its node, in which case the reason is added to the plan.</returns>
    public static bool Move(PlanBuilder builder, ClassifiedInstance item, StopKind kind)
    {
        var (assignment, moving) = (item.Assignment!, item with { Bucket = Bucket.Move });
        if (FindHold(builder, item, kind) is { } hold)
        {
            builder.Wait(item, hold);
            return false;
        }

        if (!assignment.Spec.Exclusive)
        {
            return builder.PlaceVersion(moving, parallel: null);
        }

        if (assignment.Wanted)
        {
            return StopFirst(builder, moving);
        }

        if (
            Buckets.WhenStopped(builder.Input, item.Component, assignment, Bucket.Move, item.Reason) is
            { Bucket: Bucket.Wait } waiting
        )
        {
            builder.Wait(waiting, waiting.Reason);
        }
        else
        {
            builder.PlaceVersion(moving, parallel: null);
        }

        return true;
    }

    /// <summary>Returns why no job moves the instance off its draining node, or null.</summary>
    public static StopHold? FindHoldOfJob(PlanBuilder builder, ClassifiedInstance item)
    {
        var (state, assignment) = (builder.Input.State, item.Assignment!);
        if (state.Nodes.Find(assignment.Node)?.State != NodeState.Draining || !DrainMoves.MovesWithData(assignment))
        {
            return null;
        }

        builder.Watch();
        if (DrainMoves.FindLastMove(state, assignment) is { IsOpen: true })
        {
            return null;
        }

        return FindHold(builder, item, StopKind.Move)
            ?? FindHoldForSpace(builder.Input, assignment)
            ?? (
                DrainMoves.FindFailedMove(state, assignment) is { } job
                    ? new StopHold($"job {job.Id} failed and is retried: {job.Message}", NeedsOperator: true)
                    : null
            );
    }

    private static StopHold? FindHoldForSpace(PlanInput input, Assignment assignment) =>
        Standbys.WantsMirror(assignment.Spec) && Destinations.Choose(input, assignment, null) is { Node: null } none
            ? new StopHold($"the project cannot be moved: {none.Error}", NeedsOperator: true)
            : null;

    private static StopHold? FindHold(PlanBuilder builder, ClassifiedInstance item, StopKind kind)
    {
        if (builder.Budget.FindHold(item.Assignment!, kind) is { } hold)
        {
            return hold;
        }

        return builder.DestinationOf(item) is { } to
            ? StartErrors.FindForMove(builder.Input.State, item.Assignment!, to, item.Component)
            : new StopHold($"the project cannot be moved: {builder.WhyNoDestination(item)}", builder.NeedsOperatorToPlace(item));
    }

    private static Assignment? FindSwitchingDatabase(PlanBuilder builder, Assignment assignment) =>
        builder
            .Input.Running.Assignments.On(assignment.Node)
            .FirstOrDefault(other =>
                other.Spec.Kind == MemberKind.Database
                && other.Spec.ProjectName == assignment.Instance.Component
                && AutomaticSwitchovers.IsImminent(builder.Input.State, other, builder.Input.TimeMs)
                && builder.Budget.FindHold(other, StopKind.Interruption) is not { NeedsOperator: true }
            );

    private static bool StopFirst(PlanBuilder builder, ClassifiedInstance item)
    {
        // The instance could not start without its database, so the two interruptions would add up to one long one.
        if (FindSwitchingDatabase(builder, item.Assignment!) is { } database)
        {
            builder.Wait(item, $"{item.Reason}; the project moves after the switchover of {database.DisplayName}");
            return false;
        }

        if (!builder.Reserve(item))
        {
            builder.Wait(item, $"{item.Reason}; no port is free in the cluster's port range", needsOperator: true);
            return false;
        }

        builder.Decide(item, DecisionAction.Stop, $"{item.Reason}: the project is stopped here and will start on another node");
        return true;
    }
}

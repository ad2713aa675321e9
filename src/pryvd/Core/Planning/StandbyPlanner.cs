using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>
/// Chooses the node for each instance's standby copy. Prefers a node in another failure domain that could run the instance. The
/// copy moves only if its node is removed, away for too long, too full, or drained (<see cref="Standbys.StaysWhileDrained"/>).
/// <see cref="CopySpreading"/> also moves it for the sake of balance.
/// It never moves while the instance's own node is down, because it may be the last copy.
/// </summary>
internal static class StandbyPlanner
{
    /// <summary>
    /// Maximum number of standby decisions per plan. The number is limited because each decision scans all nodes.
    /// </summary>
    private const int MaxPerPlan = 100;

    private const int MaxExplainedNodes = 3;

    public static void Plan(PlanBuilder builder)
    {
        var input = builder.Input;
        var returned = builder.Instances.Where(item => TryReturn(builder, item)).ToList();
        foreach (
            var item in builder.Instances.Where(item => item.Assignment?.History.PreviousStandby is not null).Except(returned)
        )
        {
            PlanHandover(builder, item, item.Assignment!);
        }

        if (builder.Instances.Any(item => IsAboutToBeReplaced(input, item.Assignment)))
        {
            builder.Watch();
        }

        var due = builder.Instances.Where(item => IsDue(input, item)).Except(returned).Take(MaxPerPlan).ToList();
        if (due.Count == 0)
        {
            if (returned.Count == 0)
            {
                MoveBlockedStandby(builder);
            }

            return;
        }

        var standbyCounts = input
            .Running.Assignments.All.Where(assignment => assignment.Standby is not null)
            .GroupBy(assignment => assignment.Standby!.Value)
            .ToDictionary(node => node.Key, node => node.Count());
        foreach (var item in due)
        {
            if (Standbys.IntervalMs(input.State.Settings, item.Assignment!.Spec) == 0)
            {
                builder.AssignStandby(item, null, "the project no longer needs a standby");
            }
            else if (Best(builder, item.Assignment, standbyCounts) is { } slot)
            {
                standbyCounts[slot.Node.Id] = standbyCounts.GetValueOrDefault(slot.Node.Id) + 1;
                builder.Space.Promise(slot.Node.Id, item.Assignment);
                builder.AssignStandby(
                    item,
                    slot,
                    $"{ChangeReason(input, item.Assignment)}; node {slot.Node.Name} is the best candidate{DescribeDomain(builder, item.Assignment, slot)}"
                );
            }
            else if (Candidates(builder, item.Assignment).Any())
            {
                WaitForSpace(builder, item.Assignment);
            }
            else if (builder.Pool.All.Any(slot => slot.Node.State == NodeState.Ready && input.View.Find(slot.Node.Id) is null))
            {
                // A node's first report starts no plan by itself.
                builder.Watch();
            }
        }
    }

    /// <summary>Whether the standby would protect the instance on the node as well as it does now.</summary>
    public static bool IsAsGood(PlanBuilder builder, Assignment assignment, NodeSlot slot)
    {
        var (input, node) = (builder.Input, slot.Node.Id);
        return slot.Ineligibility is null
            && node != assignment.Node
            && node != assignment.Standby
            && input.View.Find(node) is { LacksStandbySpace: false } view
            && !(view.LacksFuse && assignment.History.Sync.IsMirrored)
            && Tags.IsAtLeastAsFar(
                assignment.Spec,
                builder.Pool.Find(assignment.Node)!,
                builder.Pool.Find(assignment.Standby!.Value)!,
                slot
            )
            && Obstacle.FindInTags(slot, DataResidency.SpecOf(input.State, assignment.Instance, assignment.Spec)) is null
            && WhyUnsuitable(input, assignment, node) is null
            && FindFailoverObstacle(input, assignment, slot) is null
            && StartErrors.Find(input.State, assignment, slot.Node) is null
            && builder.Space.FindShortageForStandby(node, assignment) is null;
    }

    private static void WaitForSpace(PlanBuilder builder, Assignment assignment)
    {
        builder.Watch();
        var isMissing = LostHome.StandbyNodeOf(builder.Input.State, assignment) is null or { State: NodeState.Dead };
        if (isMissing && !builder.Space.AwaitsSize(assignment))
        {
            // The reason is written to the log whenever it changes, so it has no numbers.
            var nodes = JobMessages.Names([.. Candidates(builder, assignment).Select(slot => slot.Node.Name)]);
            var reason = Clip.AtWord($"its data does not fit on {nodes}", Limits.ReasonCharacters);
            builder.BlockedStandbys.Add(new Blockage(BlockedOperation.Standby, assignment.Instance, reason));
        }
    }

    /// <summary>Abandons a standby that is still being filled for a node that has returned with most of the data.</summary>
    private static bool TryReturn(PlanBuilder builder, ClassifiedInstance item)
    {
        if (
            item is not { Bucket: not (Bucket.Remove or Bucket.Lost), Assignment: { } assignment }
            || ReturningCopies.FindReturned(builder.Input, assignment) is not { } node
            || Standbys.IntervalMs(builder.Input.State.Settings, assignment.Spec) == 0
            || Candidates(builder, assignment).FirstOrDefault(slot => slot.Node.Id == node) is not { } slot
            || WhyUnsuitable(builder.Input, assignment, node) is not null
            || builder.Input.View.Find(node) is null or { LacksStandbySpace: true }
            || builder.Space.FindShortageForStandby(node, assignment) is not null
        )
        {
            return false;
        }

        builder.AssignStandby(item, slot, $"node {slot.Node.Name} is back, and has most of the project's data");
        return true;
    }

    /// <summary>
    /// Moves one standby from a node that has no room for a failover to an equally distant node that has. Only one moves at a
    /// time, because that changes the room for the others.
    /// </summary>
    private static void MoveBlockedStandby(PlanBuilder builder)
    {
        var input = builder.Input;
        if (builder.Instances.Any(item => item.Assignment?.History.PreviousStandby is not null))
        {
            return;
        }

        foreach (var item in builder.In(Bucket.Keep))
        {
            if (
                item.Assignment is not { Spec.Home: HomePolicy.Standby, Standby: { } standbyNode } assignment
                || builder.Pool.Find(standbyNode) is not { } current
                || FindFailoverObstacle(input, assignment, current) is not { } obstacle
                || CopyPolicy.IsHomeUnavailable(input.State, assignment)
                || input.View.SilenceOf(assignment.Node, input.Now) >= input.Timing.Suspect
            )
            {
                continue;
            }

            if (
                Best(builder, assignment, []) is { } best
                && FindFailoverObstacle(input, assignment, best) is null
                && string.CompareOrdinal(DomainSortKey(builder, assignment, best), DomainSortKey(builder, assignment, current))
                    <= 0
            )
            {
                builder.AssignStandby(item, best, $"the project could not fail over to node {current.Node.Name}: {obstacle}");
                return;
            }
        }
    }

    /// <summary>Returns null if nothing blocks a failover, or if the node has not reported its capacity yet.</summary>
    private static string? FindFailoverObstacle(PlanInput input, Assignment assignment, NodeSlot slot) =>
        Obstacle.FindInHardware(slot, assignment.Spec)
        ?? (
            input.View.Find(slot.Node.Id) is { Capacity: { MemoryMb: > 0 } capacity }
                ? FailoverRoom.FindObstacle(input.Running.Assignments, assignment, slot.Node.Id, capacity)
                : null
        );

    /// <summary>
    /// Plans moving an instance's standby copy to another node. The move ends when the new copy is complete. If the instance's
    /// own data becomes unavailable first, the old copy is used again.
    /// </summary>
    private static void PlanHandover(PlanBuilder builder, ClassifiedInstance item, Assignment assignment)
    {
        var input = builder.Input;
        var (successor, previous) = (
            builder.Pool.Find(assignment.Standby!.Value),
            builder.Pool.Find(assignment.History.PreviousStandby!.Value)
        );
        var copy = input.StandbyOf(assignment);
        if (successor is not null && (copy is { IsComplete: true } || assignment.History.Sync.InSync))
        {
            builder.AssignStandby(
                item,
                successor,
                $"node {successor.Node.Name} has a complete standby copy of the project",
                DecisionAction.StandbyReady
            );
            return;
        }

        // A node that has not reported to this leader yet may already store a newer standby copy, so do not assume that it has
        // none.
        var hasNoCopy = successor is null || successor.Node.IsUnresponsive || input.View.Find(successor.Node.Id) is not null;
        if (hasNoCopy && previous is { Node.IsUnresponsive: false } && CopyPolicy.IsHomeUnavailable(input.State, assignment))
        {
            builder.AssignStandby(
                item,
                previous,
                $"the project's data folder is unavailable, and only node {previous.Node.Name} has a complete standby copy"
            );
            return;
        }

        // A standby that moves for the sake of balance must not let the previous copy miss a sync.
        var (history, intervalMs) = (assignment.History, Standbys.IntervalMs(input.State.Settings, assignment.Spec));
        var isLate = history.IsSpreading && input.TimeMs - input.State.PastMs(history.Spread.TimeMs) > intervalMs / 2;
        if (isLate && previous is { Node.IsUnresponsive: false } && !CopyPolicy.IsHomeUnavailable(input.State, assignment))
        {
            builder.AssignStandby(
                item,
                previous,
                $"node {previous.Node.Name} keeps the standby, because the new copy takes too long"
            );
            return;
        }

        builder.Watch();
    }

    /// <summary>Describes where an instance's standby is, or why it has none. Returns null if it needs none.</summary>
    public static string? Explain(PlanBuilder builder, Assignment assignment)
    {
        var isWanted = Standbys.IntervalMs(builder.Input.State.Settings, assignment.Spec) > 0;
        if (assignment.Standby is { } standbyNode && builder.Pool.Find(standbyNode) is { } slot)
        {
            var text = $"node {slot.Node.Name} stores the project's standby{DescribeDomain(builder, assignment, slot)}";
            return
                isWanted
                && WhyUnsuitable(builder.Input, assignment, standbyNode) is { } why
                && WhyNone(builder, assignment) is { } none
                ? $"{text}, but {why}; {none}"
                : text;
        }

        if (!isWanted)
        {
            return null;
        }

        if (!assignment.HomeMade)
        {
            return "the project gets a standby when its data folder has been created";
        }

        if (ReturningCopies.FindAwaited(builder.Input, assignment) is { } awaited)
        {
            return $"node {awaited.Name} has most of the project's data, and becomes its standby if it is back within 10 minutes";
        }

        return WhyNone(builder, assignment) ?? "a standby of the project will be created shortly";
    }

    /// <summary>Returns why no node can take a new standby, or null if one can.</summary>
    private static string? WhyNone(PlanBuilder builder, Assignment assignment)
    {
        if (Best(builder, assignment, []) is not null)
        {
            return null;
        }

        var shortages = Candidates(builder, assignment)
            .Take(MaxExplainedNodes)
            .Select(slot => builder.Space.FindShortageForStandby(slot.Node.Id, assignment))
            .ToList();
        if (shortages.Count == 0)
        {
            foreach (var other in builder.Pool.All.Where(slot => slot.Ineligibility is null))
            {
                if (FindMissingConnection(builder.Input, assignment, other.Node) is { } missing)
                {
                    return $"node {other.Node.Name} {missing}";
                }
            }

            var distrusted = builder.Pool.All.FirstOrDefault(slot =>
                FindDistrust(builder.Input, assignment, slot.Node) is not null
            );
            return distrusted is null
                ? "no other node can store the project's standby copy"
                : $"node {distrusted.Node.Name} {FindDistrust(builder.Input, assignment, distrusted.Node)}, so it gets a standby "
                    + "only if 'constraints' name it";
        }

        return !builder.Space.AwaitsSize(assignment)
            ? $"no other node has the space for a standby: {string.Join("; ", shortages)}. Add a node, or free space there; "
                + "'pryvd data list' shows the old copies"
            : "a standby is chosen when the project's data has been measured";
    }

    private static bool IsAboutToBeReplaced(PlanInput input, Assignment? assignment) =>
        assignment is { History.Sync.IsMirrored: true }
        && (
            assignment.Standby is { } standby
                ? input.State.Nodes.Find(standby) is { State: NodeState.Dead } node && !IsOverdue(input, assignment, node)
                : ReturningCopies.FindAwaited(input, assignment) is not null
        );

    private static bool IsOverdue(PlanInput input, Assignment assignment, Node dead) =>
        input.View.SilenceOf(dead.Id, input.Now) >= Standbys.ReplacementDelay(input.State, assignment)
        && !ReturningCopies.IsExpectedBack(input, assignment, dead);

    private static bool IsDue(PlanInput input, ClassifiedInstance item)
    {
        if (
            item is not { Bucket: not (Bucket.Remove or Bucket.Lost), Assignment: { HomeMade: true } assignment }
            || input.State.Nodes.Find(assignment.Node) is null or { IsRemoved: true } or { IsUnresponsive: true }
        )
        {
            return false;
        }

        var isWanted = Standbys.IntervalMs(input.State.Settings, assignment.Spec) > 0;
        return assignment.Standby is null
            ? isWanted && ReturningCopies.FindAwaited(input, assignment) is null
            : !CopyPolicy.IsHomeUnavailable(input.State, assignment)
                && (!isWanted || WhyUnsuitable(input, assignment, assignment.Standby.Value) is not null);
    }

    private static string ChangeReason(PlanInput input, Assignment assignment) =>
        assignment.Standby is { } standbyNode
            ? $"the standby is moved to another node, because node {input.NameOf(standbyNode)} "
                + $"{WhyUnsuitable(input, assignment, standbyNode)}"
            : "the project needs a standby";

    /// <summary>Returns the reason why a node can no longer hold the standby, or null if it can.</summary>
    private static string? WhyUnsuitable(PlanInput input, Assignment assignment, NodeId standbyNode) =>
        input.State.Nodes.Find(standbyNode) switch
        {
            null or { IsRemoved: true } => "was removed from the cluster",
            { State: NodeState.Draining or NodeState.Decommissioning } node
                when !ReturningCopies.IsExpectedBack(input, assignment, node) => $"is {node.State.Word()}",
            { State: NodeState.Dead } node when IsOverdue(input, assignment, node) => "is dead",
            { State: NodeState.Maintenance } node
                when assignment.History.Sync.IsMirrored && ReturningCopies.IsAwayTooLong(input, node) =>
                "is in maintenance, and has not answered for 10 minutes",
            { } node when MachineFaults.Find(node)?.Subject == MachineFaults.Disk => "has a failed disk",
            _ when assignment.History.PreviousStandby is null && input.StandbyOf(assignment) is { IsFull: true } =>
                "has a full disk",
            _ when assignment.History.PreviousStandby is null && input.StandbyOf(assignment) is { IsBroken: true } =>
                "cannot apply the writes",
            { } node when FindDistrust(input, assignment, node) is { } distrust => distrust,
            { } node when FindMissingConnection(input, assignment, node) is { } missing => missing,
            { } node
                when assignment.Spec.StaysIn is { Length: > 0 } key
                    && input.State.Nodes.Find(assignment.Node) is { } home
                    && DataResidency.TagOf(node, key) != DataResidency.TagOf(home, key) =>
                $"has a different {key} than the project's node",
            _ => null,
        };

    /// <summary>
    /// Returns the best node on which the standby fits. The criteria, in order, are: a different failure domain from the instance's
    /// node (widest domain first), enough capacity to run the instance, the least missing data, the fewest standbys, and the most
    /// free capacity. Before the data has been measured, no node is passed over for its space.
    /// </summary>
    private static NodeSlot? Best(PlanBuilder builder, Assignment assignment, Dictionary<NodeId, int> standbyCounts) =>
        Candidates(builder, assignment)
            .OrderBy(slot => MachineFaults.Find(slot.Node) is not null)
            .ThenBy(slot => builder.Input.View.Find(slot.Node.Id) is { LacksStandbySpace: true })
            .ThenBy(slot => DomainSortKey(builder, assignment, slot), StringComparer.Ordinal)
            .ThenBy(slot => FindFailoverObstacle(builder.Input, assignment, slot) is not null)
            .ThenBy(slot => slot.Node.Id != CopyPolicy.FindFormerHome(builder.Input.State, assignment)?.Id)
            .ThenBy(slot => builder.Space.LackedBy(slot.Node.Id, assignment).Bytes)
            .ThenBy(slot => standbyCounts.GetValueOrDefault(slot.Node.Id))
            .ThenBy(slot => slot, Comparer<NodeSlot>.Create(NodeRanking.CompareFreeCapacity))
            .Take(builder.Space.AwaitsSize(assignment) ? 1 : int.MaxValue)
            .FirstOrDefault(slot => builder.Space.FindShortageForStandby(slot.Node.Id, assignment) is null);

    private static string? FindDistrust(PlanInput input, Assignment assignment, Node node) =>
        input.State.Nodes.Find(assignment.Node) is { } home ? CopyTrust.FindObstacle(assignment.Spec, home, node) : null;

    private static string? FindMissingConnection(PlanInput input, Assignment assignment, Node node) =>
        input.State.Nodes.Find(assignment.Node) is { } home && home.Id != node.Id
            ? HiddenNodes.FindObstacle(input.State, home, node, Standbys.WantsMirror(assignment.Spec))
            : null;

    private static IEnumerable<NodeSlot> Candidates(PlanBuilder builder, Assignment assignment) =>
        builder.Pool.All.Where(slot =>
            slot.Node.Id != assignment.Node
            && slot.Node.Id != assignment.Standby
            && FindDistrust(builder.Input, assignment, slot.Node) is null
            && FindMissingConnection(builder.Input, assignment, slot.Node) is null
            && (
                slot.Ineligibility is null
                || (
                    ReturningCopies.IsDrainedWithCopy(builder.Input, assignment, slot.Node)
                    && slot.Node.Has(Duty.Worker)
                    && !MachineFaults.CannotStoreData(slot.Node)
                )
            )
            && Obstacle.FindInTags(slot, DataResidency.SpecOf(builder.Input.State, assignment.Instance, assignment.Spec)) is null
        );

    /// <summary>
    /// Returns a sort key that prefers nodes outside the instance's failure domains. The key has one letter per level, widest
    /// first: 'a' if the node is in another domain than the instance, and 'b' if it is in the same.
    /// </summary>
    private static string DomainSortKey(PlanBuilder builder, Assignment assignment, NodeSlot slot) =>
        builder.Pool.Find(assignment.Node) is { } home
            ? string.Concat(
                assignment.Spec.Spread.Select(domain => Tags.ValueOf(slot, domain) == Tags.ValueOf(home, domain) ? 'b' : 'a')
            )
            : "";

    private static string DescribeDomain(PlanBuilder builder, Assignment assignment, NodeSlot slot) =>
        DomainSortKey(builder, assignment, slot).IndexOf('a', StringComparison.Ordinal) is >= 0 and var at
            ? $", in a different {assignment.Spec.Spread[at]} than the project's node"
            : "";
}

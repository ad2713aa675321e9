using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>
/// Updates a component's instances in batches, following its update policy. A batch starts when the previous one is healthy. The
/// first failure halts or rolls back the update. An instance is updated at once if its process and health checks do not change,
/// or if the whole component was stopped.
/// </summary>
internal static class RollingUpdate
{
    /// <summary>
    /// How long a replica that has just become a follower is given to become healthy. It usually needs only seconds.
    /// </summary>
    private const long FollowerGraceMs = 60_000;

    /// <returns>Whether instances are still to be updated, and no operator is needed for that.</returns>
    public static bool Plan(PlanBuilder builder, IReadOnlyList<ClassifiedInstance> instances)
    {
        var component = instances[0].Component;
        var outdated = instances.Where(item => item.Bucket == Bucket.Update).ToList();
        var unplaced = builder
            .AwaitingUpdate.Where(entry => entry.Item.Component.Name == component.Name)
            .Select(entry => entry.Item);
        if (component.Update.IsPaused)
        {
            Hold(
                builder,
                [.. outdated, .. unplaced],
                new StopHold($"the update is paused, '{Suggestion.Resume.For(component.Name)}' continues it")
            );
            return false;
        }

        outdated.RemoveAll(item => !DataGates.AllowsUpdate(builder, item));
        var isPaced =
            component.Approved > 0 || (component.Update.IsTrial && instances.Any(item => item.Assignment?.Wanted == true));
        foreach (var item in outdated.FindAll(item => !item.Assignment!.Wanted && !(isPaced && TakesItsTurn(item))))
        {
            outdated.Remove(item);
            TryUpdate(builder, item);
        }

        var due = outdated.FindAll(item =>
            MajorUpdates.Crosses(component, item.Assignment!)
            && MajorUpdates.IsDue(builder.Input.Running, component, item.Assignment!)
        );
        if (due.Count > 0)
        {
            due.ForEach(item => TryUpdate(builder, item));
            builder.Watch();
            return true;
        }

        outdated.RemoveAll(item =>
            item.Assignment!.Wanted && (TryUpdateInPlace(builder, item) || IsAboutToTakeOver(builder, item))
        );
        var pending = outdated
            .Concat(unplaced)
            .OrderBy(item => item.Bucket == Bucket.Update && item.Assignment!.Wanted)
            .ThenBy(item => item.Assignment is { } assignment && builder.Input.Running.IsHealthyAndCurrent(assignment))
            .ThenBy(item => item.Assignment?.Role == InstanceRole.Primary)
            .ThenBy(item => item.Instance)
            .ToList();
        if (pending.Count > 0 && ReleaseGate.FindWait(builder.Input, component) is { } wait)
        {
            Hold(builder, pending, new StopHold(wait));
            return true;
        }

        return (pending.Count > 0 || component.Update.Stage != UpdateStage.None)
            && Advance(builder, component, instances, pending);
    }

    /// <summary>Whether the new version cannot run on the instance's node, and may run on another.</summary>
    public static bool MovesAway(PlanBuilder builder, ClassifiedInstance item) =>
        Buckets.IsMovable(item.Component, item.Assignment!)
        && FindObstacle(builder.Pool.Find(item.Assignment!.Node)!, item) is not null;

    /// <summary>Whether a stopped instance must wait for its turn, as if it were running.</summary>
    private static bool TakesItsTurn(ClassifiedInstance item) =>
        !ApprovedVersions.IsUpdated(item.Component, item.Assignment!)
        && item is { Component.Spec.Schedule: null, Assignment.Rollback.BlocksStart: false };

    private static void Hold(PlanBuilder builder, IEnumerable<ClassifiedInstance> items, StopHold hold)
    {
        foreach (var item in items)
        {
            builder.Wait(item, hold);
            StartUnchanged(builder, item);
        }
    }

    /// <summary>Starts a stopped instance with the version that it has, so that it serves while its update waits.</summary>
    private static void StartUnchanged(PlanBuilder builder, ClassifiedInstance item)
    {
        if (
            item
                is {
                    Bucket: Bucket.Update,
                    Component.Spec.Schedule: null,
                    Assignment: { Wanted: false, Spec.Schedule: null } assignment
                }
            && builder.Input.Running.Versions.Find(item.Component.Name, assignment.SpecVersion)?.Outcome != VersionOutcome.Failed
        )
        {
            builder.StartingUnchanged.Add(
                item with
                {
                    Component = ApprovedVersions.Of(item.Component, assignment),
                    Bucket = Bucket.Start,
                    Reason = $"{item.DisplayName} starts with version {assignment.SpecVersion}, because its update must wait",
                }
            );
        }
    }

    /// <summary>
    /// Whether a follower's update must wait because it may soon become the primary. This happens when lowering the replica count
    /// removes the current primary. A follower that is restarting for an update could not take over, and the new version would
    /// appear to have failed.
    /// </summary>
    private static bool IsAboutToTakeOver(PlanBuilder builder, ClassifiedInstance item)
    {
        var primary = builder
            .Input.Running.Assignments.CopiesOf(item.Instance)
            .FirstOrDefault(copy => copy.Role == InstanceRole.Primary && !item.Component.Spec.Has(copy.Instance));
        if (
            primary is null
            || (
                !AutomaticSwitchovers.IsPending(builder.Input.State, primary)
                && !builder
                    .Input.Running.Assignments.CopiesOf(item.Instance)
                    .Any(copy => IsBecomingHealthy(builder, item.Component, copy))
            )
        )
        {
            return false;
        }

        builder.Wait(
            item with
            {
                ByTime = true,
            },
            $"{item.Reason}; another replica must first take over from {primary.DisplayName}, which is no longer needed"
        );
        return true;
    }

    /// <summary>Whether a replica still has time to become healthy. False for a replica that is being removed.</summary>
    private static bool IsBecomingHealthy(PlanBuilder builder, Component component, Assignment copy) =>
        component.Spec.Has(copy.Instance)
        && copy.Wanted
        && (
            builder.Input.Running.StatusOf(copy) is not { } status
            || (
                !builder.Input.Running.IsHealthyAndCurrent(copy)
                && builder.Input.TimeMs - builder.Input.State.PastMs(status.SinceMs) < FollowerGraceMs
            )
        );

    private static bool Advance(
        PlanBuilder builder,
        Component component,
        IReadOnlyList<ClassifiedInstance> instances,
        List<ClassifiedInstance> pending
    )
    {
        var isChecksOnly =
            pending.Any(item => item.Assignment?.RunVersion == component.RunVersion)
            || (pending.Count == 0 && component.RunVersion != component.Version);
        var others = instances.ExceptBy(pending.Select(item => item.Instance), item => item.Instance).ToList();
        var trials = others
            .Select(item => DataGates.TrialOf(builder.Input, item) ?? Trial.Evaluate(builder, item, isChecksOnly))
            .OfType<Trial>()
            .ToList();
        trials = RequestWatch.Review(builder.Input, component, trials);
        if (pending.Count == 0 && trials.Count == 0 && component.Update.Failure != FailureStage.Inspecting)
        {
            // There is nothing to update: all instances are stopped or on unavailable nodes.
            return false;
        }

        if (component.Update.Stage != UpdateStage.None)
        {
            // Plan again soon even if no instance is waiting, because the update's next step may depend on a status change. This
            // happens, for example, while a component's only instance is being verified.
            builder.Watch();
        }

        var skipped = others
            .ExceptBy(trials.Select(trial => trial.Item.Instance), item => item.Instance)
            .Where(item => component.Spec.Has(item.Instance) && item.Bucket != Bucket.Remove);
        var gate = UpdateGate.Evaluate(builder, component, trials, pending.Count, [.. skipped]);
        if (gate.Free == 0)
        {
            Hold(builder, pending, new StopHold(gate.Reason, gate.IsBlocked, gate.ByTime));
            if (gate.IsBlocked && pending.Count == 0)
            {
                builder.Wait(
                    trials.MaxBy(trial => trial.Result)!.Item with
                    {
                        Bucket = Bucket.Update,
                    },
                    gate.Reason,
                    needsOperator: true
                );
            }
        }

        // List the updated instances that are not confirmed healthy yet as waiting. This makes the leader run the planner again
        // soon.
        trials
            .Where(trial =>
                trial is { Result: not TrialResult.Passed, Item.Assignment.Wanted: true }
                && component.Update.Stage != UpdateStage.None
            )
            .ToList()
            .ForEach(trial => builder.Wait(trial.Item with { ByTime = trial.ByTime }, trial.Reason));
        if (gate.Free == 0)
        {
            return pending.Count > 0 && !gate.AwaitsOperator;
        }

        var (updated, hold) = UpdateNext(builder, pending, gate.Free);
        var isProgressing =
            updated > 0 || hold is { NeedsOperator: false } || pending.Exists(item => FindDataWait(builder, item) is not null);
        if (
            !isProgressing
            && hold is null
            && trials.Count > 0
            && component.Update.Stage is not (UpdateStage.None or UpdateStage.Canary)
            && trials.TrueForAll(trial => trial.Result == TrialResult.Passed)
            && !instances.Any(IsStoppedForUpdate)
            && !builder.Budget.AwaitsAny(component)
        )
        {
            builder.Step(
                component,
                UpdateAction.Finish,
                $"version {component.Version} is healthy on {trials.Count} of {instances.Count(item => component.Spec.Has(item.Instance))} instances"
            );
        }

        return isProgressing;
    }

    /// <summary>Updates the next batch of instances. The remaining instances are added to the plan as waiting.</summary>
    /// <returns>The number of instances updated, and why the budget has held one back.</returns>
    private static (int Updated, StopHold? Hold) UpdateNext(PlanBuilder builder, List<ClassifiedInstance> pending, int free)
    {
        var updated = new List<InstanceId>();
        StopHold? held = null;
        foreach (var item in pending)
        {
            if (updated.Count >= free)
            {
                var pace = free == 1 ? "one instance" : $"{free} instances";
                Hold(builder, [item], new StopHold($"{pace} at a time, so this one waits for {string.Join(", ", updated)}"));
            }
            else if (FindHold(builder, item) is { } hold)
            {
                builder.Wait(item, held = hold);
            }
            else if (
                item.Bucket == Bucket.Update
                    ? TryUpdate(builder, item)
                    : builder.AwaitingUpdate.Find(entry => entry.Item.Instance == item.Instance).Place()
            )
            {
                updated.Add(item.Instance);
            }
        }

        return (updated.Count, held);
    }

    private static StopHold? FindHold(PlanBuilder builder, ClassifiedInstance item)
    {
        var stops =
            item.Bucket == Bucket.Update
            && (item.Assignment!.RunVersion != item.Component.RunVersion || MovesAway(builder, item));
        return stops ? builder.Budget.FindHold(item.Assignment!, StopKind.Update)?.WithHint(item.Component) : null;
    }

    /// <summary>
    /// Whether the instance was stopped for its update, and is about to start again or to have its data restored.
    /// </summary>
    private static bool IsStoppedForUpdate(ClassifiedInstance item) =>
        item
            is { Bucket: Bucket.Update or Bucket.Start, Assignment.Wanted: false }
                or { Bucket: Bucket.Update, Assignment.Rollback.ReturnTo: > 0 };

    /// <summary>
    /// Applies the new spec immediately if the instance needs no restart. Changed health checks are an exception. They are rolled
    /// out gradually, because one wrong check would otherwise stop all instances at once.
    /// </summary>
    private static bool TryUpdateInPlace(PlanBuilder builder, ClassifiedInstance item)
    {
        var (assignment, spec) = (item.Assignment!, item.Component.Spec);
        if (
            assignment.RunVersion != item.Component.RunVersion
            || !assignment.Spec.Checks.SequenceEqual(spec.Checks)
            || Obstacle.FindInTags(builder.Pool.Find(assignment.Node)!, spec) is not null
        )
        {
            return false;
        }

        // Allocate the instance's ports again, because the new spec may change whether it needs extra ports. These are needed if
        // an update starts the new process before stopping the old one.
        if (AssignPorts(builder, item, builder.Pool.Find(assignment.Node)!) is { } ports)
        {
            var reason = $"{item.Reason}. The process settings are unchanged, so the project is not restarted";
            builder.Decide(item, DecisionAction.Update, reason, ports);
        }

        return true;
    }

    /// <summary>
    /// Tries to update one instance. Returns false if the instance must wait, in which case the reason is recorded.
    /// </summary>
    private static bool TryUpdate(PlanBuilder builder, ClassifiedInstance item)
    {
        var assignment = item.Assignment!;
        var slot = builder.Pool.Find(assignment.Node)!;
        if (FindObstacle(slot, item) is { } obstacle)
        {
            var isMoving = TryMoveAway(builder, item, obstacle);
            if (!isMoving)
            {
                StartUnchanged(builder, item);
            }

            return isMoving;
        }

        var needsLease = item.Component.Spec.IsLeased && !assignment.Spec.IsLeased;
        if (needsLease && assignment.Wanted)
        {
            builder.Decide(
                item,
                DecisionAction.Stop,
                $"{item.Reason}, which uses automatic failover. The project is restarted once so that its process gets a lease"
            );
            return true;
        }

        if (needsLease && !builder.Input.IsStopped(assignment))
        {
            builder.Wait(item, $"{item.Reason}: waiting until node {slot.Node.Name} reports that the project has stopped");
            return true;
        }

        return Update(builder, item, slot);
    }

    private static bool Update(PlanBuilder builder, ClassifiedInstance item, NodeSlot slot)
    {
        var assignment = item.Assignment!;
        if (FindDataWait(builder, item) is { } reason)
        {
            builder.Wait(item, $"{item.Reason}; {reason}");
            return false;
        }

        if (assignment.Wanted && builder.AwaitsRelease(item))
        {
            return false;
        }

        if (AssignPorts(builder, item, slot) is not { } ports)
        {
            return false;
        }

        builder.Decide(item, DecisionAction.Update, item.Reason, ports);
        return true;
    }

    /// <summary>
    /// Reserves the ports and resources that the instance needs for the new spec. If no port is left, lists the instance in the
    /// plan as waiting and returns null.
    /// </summary>
    private static SortedDictionary<string, int>? AssignPorts(PlanBuilder builder, ClassifiedInstance item, NodeSlot slot)
    {
        var (assignment, spec) = (item.Assignment!, item.Component.Spec);
        if (AutoPorts.Allocate(slot, spec, item.Instance, assignment.AllPorts, builder.Input.State) is not { } ports)
        {
            builder.Wait(item, $"{item.Reason}; no port is free on node {slot.Node.Name} in the cluster's port range");
            return null;
        }

        Change(slot, changed =>
            changed.Replace(item.Instance, assignment.Spec.Resources, assignment.AllPorts, spec.Resources, ports)
        );
        return ports;
    }

    /// <summary>
    /// For a component with <c>rollback: data</c>, returns why the instance must wait for a snapshot of its data to be taken or
    /// restored. Returns null if it need not wait.
    /// </summary>
    private static string? FindDataWait(PlanBuilder builder, ClassifiedInstance item)
    {
        if (item is not { Bucket: Bucket.Update, Assignment: { Wanted: true } assignment })
        {
            return null;
        }

        if (MajorUpdates.Crosses(item.Component, assignment))
        {
            return MajorUpdates.IsDue(builder.Input.Running, item.Component, assignment) ? null : MajorUpdates.AwaitingPrimary;
        }

        return AutomaticSwitchovers.PrecedesRestart(builder.Input.State, assignment)
            ? "an updated follower takes over first"
            : DataGates.StopDelay(builder.Input, item.Component, assignment);
    }

    private static void Change(NodeSlot slot, Action<NodeSlot> change)
    {
        if (slot.Class is { } nodes)
        {
            nodes.Change(slot, change);
        }
        else
        {
            change(slot);
        }
    }

    private static string? FindObstacle(NodeSlot slot, ClassifiedInstance item) =>
        Obstacle.FindInTags(slot, item.Component.Spec)
        ?? Obstacle.FindInCapacity(slot, item.Component.Spec, item.Instance, item.Assignment!.Spec.Resources, parallel: null);

    /// <summary>
    /// Handles an instance whose node does not meet the requirements of the new spec. The instance may move to another node,
    /// unless it must stay with its data.
    /// </summary>
    private static bool TryMoveAway(PlanBuilder builder, ClassifiedInstance item, string obstacle)
    {
        var reason = $"{item.Reason}, which cannot run on node {builder.Input.NameOf(item.Assignment!.Node)}: {obstacle}";
        if (!Buckets.IsMovable(item.Component, item.Assignment) || !builder.HasDestination(item))
        {
            builder.Wait(
                item,
                $"{reason}; change the project, free resources on that node, or move {item.DisplayName} with '{Suggestion.Move.For(builder.Input.State, item.Instance)}'",
                needsOperator: !builder.IsFreeingCapacity
            );
            return false;
        }

        return MovePlanner.Move(builder, item with { Reason = reason }, StopKind.Update);
    }
}

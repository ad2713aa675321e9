using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>
/// Orders the update steps of components with <c>rollback: data</c>. First the instance's standby copy is brought up to date and
/// the instance stops. Then the standby node takes a snapshot of the data, and the new version starts. If the update is rolled
/// back, <see cref="DataRollbackScheduler"/> restores that snapshot.
/// </summary>
internal static class DataGates
{
    /// <summary>Records the snapshots that standby nodes have taken of instance data before an update.</summary>
    public static void RecordCopies(PlanBuilder builder)
    {
        foreach (var item in builder.Instances)
        {
            if (item.Assignment is not { Standby: { } node } assignment || !DataRollbacks.AwaitsCopy(item.Component, assignment))
            {
                continue;
            }

            // Do not record the snapshot while a job holds a lock on the instance, because that job may still replace the
            // instance's data.
            var copy = builder.Input.View.Find(node)?.Standbys.GetValueOrDefault(item.Instance)?.PreUpdate;
            if (
                DataRollbacks.IsCopyFor(assignment, assignment.SpecVersion, copy)
                && !JobRules.LockedInstances(builder.Input.State).ContainsKey(item.Instance)
            )
            {
                builder.RecordCopy(item, node, copy!.SnapshotTimeMs);
            }
        }
    }

    /// <summary>Returns whether the instance may start. If not, records the wait reason in the plan.</summary>
    public static bool AllowsStart(PlanBuilder builder, ClassifiedInstance item)
    {
        if (!AllowsUpdate(builder, item))
        {
            return false;
        }

        if (item.Assignment!.AwaitsCloneData)
        {
            var isAbandoned = JobRules.OpenJobOn(builder.Input.State, item.Instance) is null;
            var reason = isAbandoned
                ? $"the clone never received its data; '{Suggestion.Delete.For(item.Component.Name)} --purge' deletes the "
                    + "clone"
                : "the project's data is being copied from the original";
            builder.Wait(item, reason, isAbandoned);
            return false;
        }

        if (item.Assignment.Rollback.BlocksStart)
        {
            var needsPerson = !HasStandbyCandidate(builder.Input, item.Assignment);
            builder.Wait(item with { ByTime = !needsPerson }, CopyWait(builder.Input, item.Assignment), needsPerson);
            return false;
        }

        return true;
    }

    /// <summary>
    /// Returns false, and records the wait reason in the plan, while the instance's data still has to be rolled back.
    /// </summary>
    public static bool AllowsUpdate(PlanBuilder builder, ClassifiedInstance item)
    {
        var assignment = item.Assignment!;
        if (assignment.Rollback.ReturnTo == 0)
        {
            return true;
        }

        var error = DataRollbackScheduler.Obstacle(builder.Input.State, assignment, builder.Input.StandbyOf(assignment));
        if (error is null && DataRollbackScheduler.LastFailure(builder.Input.State, item.Component, assignment) is { } job)
        {
            error = $"job {job.Id} did not finish ({job.Message}) and is retried within 10 minutes";
        }

        var reason = $"the project's data is newer than version {assignment.Rollback.ReturnTo} and must be rolled back first";
        var advice =
            $"restore a backup with '{Suggestion.BackupRestore.For(builder.Input.State, item.Instance)}', or keep the newer data with "
            + $"'{Suggestion.Rollback.For(item.Component.Name)} --to {item.Component.Version}'";
        builder.Wait(item, error is null ? reason : $"{reason}, but {error}. {advice}", needsOperator: error is not null);
        return false;
    }

    /// <summary>
    /// Returns the reason why a running instance cannot be stopped for its update yet, or null if it can be stopped.
    /// </summary>
    public static string? StopDelay(PlanInput input, Component component, Assignment assignment)
    {
        if (!DataRollbacks.AfterUpdate(input.State, component, assignment).BlocksStart)
        {
            return null;
        }

        const string reason = "the project's data must be copied before the update";
        if (assignment.Standby is not { } node)
        {
            // If the old version has no standby copy and only the new one needs it, do not wait for it. It is created after the
            // instance has stopped.
            var getsStandbyLater =
                Standbys.IntervalMs(input.State.Settings, assignment.Spec) == 0 && HasStandbyCandidate(input, assignment);
            return getsStandbyLater ? null : $"{reason}, and no other node has a standby of the project yet";
        }

        var standby = input.StandbyOf(assignment);
        if (input.State.Nodes.Find(node) is not { IsRemoved: false, IsUnresponsive: false })
        {
            return $"{reason}, and its standby node {input.NameOf(node)} is down";
        }

        if (standby is { Error.Length: > 0 })
        {
            return $"{reason}: {standby.Error}";
        }

        return DataRollbacks.AwaitsCatchUp(input.State, component, assignment, standby)
            ? $"{reason}; its standby copy is being updated"
            : null;
    }

    /// <summary>
    /// Returns the update progress of an instance that is stopped for a data snapshot, or null for other instances. The instance
    /// counts as unavailable, and the update fails if the snapshot misses the deadline.
    /// </summary>
    public static Trial? TrialOf(PlanInput input, ClassifiedInstance item)
    {
        var component = item.Component;
        if (
            item is not { Bucket: Bucket.Start or Bucket.Wait, Assignment: { Wanted: false } assignment }
            || !component.RollsBackData
            || assignment.SpecVersion != component.Version
            || !component.Spec.Has(item.Instance)
        )
        {
            return null;
        }

        if (!DataRollbacks.AwaitsCopy(component, assignment))
        {
            var isStarting = item.Bucket == Bucket.Start && assignment.Rollback is { Copy: not null, ReturnTo: 0 };
            return isStarting ? new Trial(item, TrialResult.Trying, $"waits until {item.DisplayName} has started") : null;
        }

        var isLate = UpdateDeadline.HasPassedForCopy(input.State, input.TimeMs, component.Spec, assignment);
        return component.Update.IsTrial && (isLate || !HasStandbyCandidate(input, assignment))
            ? new Trial(
                item,
                TrialResult.Failed,
                $"no copy of the data of {item.DisplayName} could be made{Error(input, assignment)}"
            )
            : new Trial(item, TrialResult.Trying, CopyWait(input, assignment));
    }

    private static string CopyWait(PlanInput input, Assignment assignment) =>
        $"{assignment.DisplayName} is stopped until its data has been copied for a possible rollback{Error(input, assignment)}";

    private static string Error(PlanInput input, Assignment assignment)
    {
        if (!HasStandbyCandidate(input, assignment))
        {
            return ": no other node is running";
        }

        return input.StandbyOf(assignment) is { Error.Length: > 0 } standby ? $": {standby.Error}" : "";
    }

    private static bool HasStandbyCandidate(PlanInput input, Assignment assignment) =>
        input.State.Nodes.Active.Any(node =>
            node.Id != assignment.Node && node.Role != NodeRole.Witness && node.State != NodeState.Dead
        );
}

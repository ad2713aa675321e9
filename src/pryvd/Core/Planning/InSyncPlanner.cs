using Pryv.Consensus;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;

namespace Pryvd.Planning;

/// <summary>
/// Tracks which followers are in sync with their primary. An offline follower is marked out of sync once the other in-sync
/// followers have caught up. It is marked in sync again when it has caught up itself. Only these changes go into the Raft log,
/// not the component's own writes.
/// </summary>
internal static class InSyncPlanner
{
    public static void Plan(PlanBuilder builder)
    {
        var input = builder.Input;
        foreach (
            var item in builder.Instances.Where(item =>
                item.IsAwaiting && Succession.AwaitedSince(input.State, item.Assignment!) is null
            )
        )
        {
            builder.Decide(item, DecisionAction.Await, item.Reason);
        }

        foreach (
            var copies in builder
                .Instances.Where(item =>
                    item.Assignment is { Role: not InstanceRole.Alone, Spec.Kind: not MemberKind.Database } assignment
                    && assignment.Spec.Hooks.ContainsKey(HookNames.Position)
                )
                .GroupBy(item => item.Instance.First)
        )
        {
            if (
                copies.FirstOrDefault(item => item.Assignment!.Role == InstanceRole.Primary)
                    is { Bucket: Bucket.Keep, Assignment: { } primary }
                && IsAvailable(input, primary)
            )
            {
                var followers = copies
                    .Where(item =>
                        item
                            is {
                                Assignment.Role: InstanceRole.Follower,
                                Bucket: Bucket.Keep or Bucket.WaitForHome or Bucket.Lost
                            }
                    )
                    .ToList();
                followers.ForEach(item =>
                    Evaluate(
                        builder,
                        primary,
                        item,
                        [.. followers.Where(other => other != item).Select(other => other.Assignment!)]
                    )
                );
            }
        }
    }

    private static void Evaluate(PlanBuilder builder, Assignment primary, ClassifiedInstance follower, List<Assignment> others)
    {
        var (input, copy) = (builder.Input, follower.Assignment!);
        var isAvailable = IsAvailable(input, copy);
        if (isAvailable && copy.InSync && input.PositionOf(copy)?.Value < input.OldPositionOf(primary))
        {
            builder.Sync(
                follower,
                DecisionAction.OutOfSync,
                $"the replica is more than half a minute behind {primary.DisplayName}",
                primary
            );
            return;
        }

        if (isAvailable == copy.InSync)
        {
            return;
        }

        if (isAvailable && Succession.IsCaughtUp(input, primary, copy))
        {
            builder.Sync(follower, DecisionAction.InSync, $"the replica has caught up with {primary.DisplayName}", primary);
        }
        else if (
            !isAvailable
            && FindOutage(input, copy) is { } outage
            && input.PreviousPositionOf(primary)?.Applied >= outage.Since.Value
            && others.TrueForAll(other =>
                !other.InSync || !IsAvailable(input, other) || Succession.IsCaughtUp(input, primary, other)
            )
        )
        {
            builder.Sync(
                follower,
                DecisionAction.OutOfSync,
                $"{outage.Why}, and {primary.DisplayName} continues without this replica",
                primary
            );
        }
        else if (isAvailable || copy.InSync)
        {
            builder.Watch();
        }
    }

    public static bool IsAvailable(PlanInput input, Assignment copy) =>
        Succession.IsAvailable(input.State, copy)
        && Health.FailureDetector.LivenessOf(copy.Node, input.View, input.Timing, input.Now) == Liveness.Alive;

    /// <summary>
    /// Returns why the replica is offline and the log index at which this was recorded, or null if it is not recorded yet.
    /// </summary>
    public static (string Why, LogIndex Since)? FindOutage(PlanInput input, Assignment copy)
    {
        if (input.State.Nodes.Find(copy.Node) is not { } node)
        {
            return null;
        }

        if (node.IsUnresponsive || node.IsRemoved)
        {
            return ($"node {node.Name} is {node.State.Word()}", node.Changed);
        }

        if (input.Running.StatusOf(copy) is not { } status)
        {
            return ("the replica is about to start", copy.Changed);
        }

        if (status.State != InstanceState.Healthy)
        {
            return ($"it is {status.State.Word()}", status.Changed);
        }

        return null;
    }
}

using Pryv.Consensus;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>
/// Maintains the record of which followers have all of their primary's data. A follower that is offline while the primary
/// continues is marked out of sync, once all other in-sync followers have everything that it can have. It is in sync again when
/// it has caught up. Few changes are written, however much the component writes.
/// </summary>
internal static class Syncing
{
    public static void Plan(PlanDraft draft)
    {
        var input = draft.Input;
        if (!Succession.IsKnown(input.State))
        {
            return;
        }

        foreach (var item in draft.Sorted.Where(item => item.IsAwaiting && Succession.AwaitedSince(input.State, item.Assignment!) is null))
        {
            draft.Decide(item, DecisionAction.Await, item.Why);
        }

        foreach (var copies in draft.Sorted.Where(item => item.Assignment is { Role: not InstanceRole.Alone } held && held.Spec.Hooks.ContainsKey(HookNames.Position)).GroupBy(item => item.Instance.First))
        {
            if (copies.FirstOrDefault(item => item.Assignment!.Role == InstanceRole.Primary) is { Bucket: Bucket.Keep, Assignment: { } primary } && IsThere(input, primary))
            {
                var followers = copies.Where(item => item is { Assignment.Role: InstanceRole.Follower, Bucket: Bucket.Keep or Bucket.WaitForHome or Bucket.Lost }).ToList();
                followers.ForEach(item => Judge(draft, primary, item, [.. followers.Where(other => other != item).Select(other => other.Assignment!)]));
            }
        }
    }

    private static void Judge(PlanDraft draft, Assignment primary, Sorted follower, List<Assignment> others)
    {
        var (input, copy) = (draft.Input, follower.Assignment!);
        var isThere = IsThere(input, copy);
        if (isThere && copy.InSync && input.PositionOf(copy)?.Value < input.OldPositionOf(primary))
        {
            draft.Sync(follower, DecisionAction.OutOfSync, $"it is more than half a minute behind {primary.Instance}", primary);
            return;
        }

        if (isThere == copy.InSync)
        {
            return;
        }

        if (isThere && Succession.HasAllOf(input, primary, copy))
        {
            draft.Sync(follower, DecisionAction.InSync, $"it has caught up with {primary.Instance}", primary);
        }
        else if (!isThere && WhyOff(input, copy) is { } off && input.FormerPositionOf(primary)?.Applied >= off.Since.Value
            && others.TrueForAll(other => !other.InSync || !IsThere(input, other) || Succession.HasAllOf(input, primary, other)))
        {
            draft.Sync(follower, DecisionAction.OutOfSync, $"{off.Why}, and {primary.Instance} continues without it", primary);
        }
        else if (isThere || copy.InSync)
        {
            draft.Watch();
        }
    }

    private static bool IsThere(PlanInput input, Assignment copy) =>
        Succession.IsThere(input.State, copy) && Health.Judge.LivenessOf(copy.Node, input.View, input.Timing, input.Now) == Liveness.Alive;

    /// <summary>
    /// Returns why the replica is offline and the log index that recorded it, or null while only this leader has noticed.
    /// </summary>
    private static (string Why, LogIndex Since)? WhyOff(PlanInput input, Assignment copy)
    {
        if (input.State.Nodes.Find(copy.Node) is not { } node)
        {
            return null;
        }

        if (node.IsSilent || node.IsGone)
        {
            return ($"node {node.Name} is {node.State.Word()}", node.Changed);
        }

        if (input.Running.StatusOf(copy) is not { } status)
        {
            return ("it is about to start", copy.Changed);
        }

        if (status.State != InstanceState.Healthy)
        {
            return ($"it is {status.State.Word()}", status.Changed);
        }

        return null;
    }
}

using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>
/// Moves instances off an active node. An exclusive instance is stopped first and reassigned once its node has confirmed the
/// stop. Others are reassigned immediately. An instance with no possible destination is not stopped.
/// </summary>
internal static class Moving
{
    /// <summary>
    /// Moves a component's instances one at a time: the next leaves once the previous one runs elsewhere. A drain therefore takes
    /// no more instances down than an update does.
    /// </summary>
    public static void MoveAll(PlanDraft draft, IReadOnlyList<Sorted> leaving)
    {
        var busy = draft.Of(leaving[0].Component).FirstOrDefault(item => IsStarting(draft, item));
        foreach (var item in leaving.OrderBy(item => item.Assignment!.Wanted))
        {
            if (busy is not null && item.Assignment!.Wanted)
            {
                draft.Wait(item, $"{item.Why}; one instance at a time: after {busy.Instance}");
            }
            else if (Move(draft, item) || !item.Assignment!.Wanted)
            {
                busy ??= item;
            }
        }
    }

    /// <returns>Whether the instance is moving now or is being stopped for the move. Otherwise a wait reason was
    /// recorded.</returns>
    public static bool Move(PlanDraft draft, Sorted item)
    {
        var assignment = item.Assignment!;
        if (!assignment.Spec.Exclusive)
        {
            return draft.Place(item, parallel: null);
        }

        if (assignment.Wanted)
        {
            return StopFirst(draft, item);
        }

        if (Buckets.WhenStopped(draft.Input, item.Component, assignment, Bucket.Move, item.Why) is { Bucket: Bucket.Wait } waiting)
        {
            draft.Wait(waiting, waiting.Why);
            return true;
        }

        return draft.Place(item, parallel: null);
    }

    /// <summary>
    /// Whether the instance was assigned to a responsive node and has not become healthy yet. A crashed or failed instance does
    /// not count.
    /// </summary>
    private static bool IsStarting(PlanDraft draft, Sorted item) =>
        item is { Bucket: Bucket.Keep, Assignment: { Wanted: true } held }
        && draft.Input.State.Nodes.Find(held.Node) is { IsSilent: false }
        && (draft.Input.Running.StatusOf(held)?.State ?? InstanceState.Pending) is
            InstanceState.Pending or InstanceState.Fetching or InstanceState.Preparing or InstanceState.Starting;

    private static bool StopFirst(PlanDraft draft, Sorted item)
    {
        if (!draft.HasRoom(item))
        {
            draft.Wait(item, $"{item.Why}, and it stays there: {draft.WhyNoRoom(item)}");
            return false;
        }

        draft.Decide(item, DecisionAction.Stop, $"{item.Why}: stopped here, to continue on another node");
        return true;
    }
}

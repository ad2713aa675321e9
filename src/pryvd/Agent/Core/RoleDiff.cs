using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Derives the steps that a replica's role requires: copying data from the primary before a start, and a hook or a restart after
/// a role change.
/// </summary>
internal static class RoleDiff
{
    /// <summary>
    /// Returns the step for a run that is up to date except possibly for its role. Null if the role is correct.
    /// </summary>
    public static LocalStep? Of(InstanceFacts facts, DriverInstance run, OrderMark mark, long nowMs)
    {
        if (facts.Order!.Role == InstanceRole.Alone)
        {
            return null;
        }

        if (facts.Configuration is not { Role: { } role })
        {
            // The run's health in its previous role says nothing about the new role.
            return facts.Recorded is { } said && said.SpecVersion == run.SpecVersion ? LocalStep.Say(said.State, said.Detail) : LocalStep.Wait;
        }

        var known = facts.Known.GetValueOrDefault(Configuration.OfRole);
        if (role.Mark.Length == 0 || role.Mark == known)
        {
            return null;
        }

        var what = role.Role == InstanceRole.Primary ? "becomes the primary" : $"follows {role.Primary!.Instance} from now on";
        if (facts.Taking == role.Mark)
        {
            return LocalStep.Say(InstanceState.Starting, what);
        }

        var hook = role.Role == InstanceRole.Primary ? HookNames.Promote : HookNames.Follow;
        return !RoleFacts.IsFollowing(known) || facts.Unfit == run.Run || !facts.Order.Spec.Hooks.ContainsKey(hook)
            ? LocalStep.Say(InstanceState.Starting, $"restarts and {what}") with { Action = LocalAction.Stop, Run = run.Run }
            : LocalDiff.Lease(facts, facts.Order, mark, nowMs) ?? LocalStep.Say(InstanceState.Starting, what).With(LocalAction.ChangeRole);
    }

    /// <summary>
    /// Returns the step that a follower needs before it starts, or null. Without a primary, it starts with the data that it
    /// copied earlier, so that it can be promoted.
    /// </summary>
    public static LocalStep? BeforeStart(InstanceFacts facts)
    {
        if (facts.Order!.Role != InstanceRole.Follower || facts.Configuration?.Role is not { } role)
        {
            return null;
        }

        if (role.Primary is not { IsServing: true } primary)
        {
            return RoleFacts.IsFollowing(facts.Known.GetValueOrDefault(Configuration.OfRole))
                ? null
                : LocalStep.Say(InstanceState.Pending, $"waits until its primary{(role.Primary is { } known ? $" {known.Instance}" : "")} is healthy");
        }

        return facts.Followed == role.Mark || facts.Order.Spec is not { Image: null, Hooks: var hooks } || !hooks.ContainsKey(HookNames.Follow) ? null
            : LocalStep.Say(InstanceState.Preparing, $"copies its data from {primary.Instance}").With(facts.Taking == role.Mark ? LocalAction.None : LocalAction.Follow);
    }
}

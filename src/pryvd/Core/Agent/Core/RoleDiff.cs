using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Computes the actions that a replica needs in order to take on its role. Before a start, a follower copies the data from the
/// primary. After a role change, the replica runs a hook or restarts.
/// </summary>
internal static class RoleDiff
{
    /// <summary>
    /// Returns the step that switches a running replica to its assigned role, or null if the role is already correct.
    /// </summary>
    public static LocalStep? NextStep(InstanceRuntime runtime, DriverInstance run, AssignmentStamp stamp, long nowMs)
    {
        if (runtime.Assignment!.Role == InstanceRole.Alone)
        {
            return null;
        }

        if (runtime.Configuration is not { Role: { } role })
        {
            // The replica's role is not known yet, so keep the recorded status. Health checks may still reflect its previous
            // role.
            return runtime.Recorded is { } recorded && recorded.SpecVersion == run.SpecVersion
                ? LocalStep.Status(recorded.State, recorded.Detail) with
                {
                    ReasonCode = recorded.Reason == StatusReason.Promoting ? recorded.Reason : StatusReason.None,
                }
                : LocalStep.Wait;
        }

        var known = runtime.NotifiedHashes.GetValueOrDefault(Configuration.RoleKey);
        if (role.Fingerprint.Length == 0 || role.Fingerprint == known)
        {
            return null;
        }

        var transition =
            role.Role == InstanceRole.Primary
                ? LocalStep.Status(InstanceState.Starting, RoleInfo.PromotionDetail) with
                {
                    ReasonCode = StatusReason.Promoting,
                }
                : LocalStep.Status(InstanceState.Starting, $"now replicates from {role.Primary!.Instance}");
        if (runtime.Role.Pending == role.Fingerprint)
        {
            return transition;
        }

        var hook = role.Role == InstanceRole.Primary ? HookNames.Promote : HookNames.Follow;
        return
            !RoleInfo.IsFollowing(known) || runtime.Role.FailedRun == run.Run || !runtime.Assignment.Spec.Hooks.ContainsKey(hook)
            ? transition with
            {
                Detail = $"restarts and {transition.Detail}",
                Action = LocalAction.Stop,
                Run = run.Run,
            }
            : LocalDiff.WaitForLease(runtime, runtime.Assignment, stamp, nowMs) ?? transition.With(LocalAction.ChangeRole);
    }

    /// <summary>
    /// Returns what a follower replica must do before it starts, or null. Without a primary, the follower starts with the data
    /// that it already has, so that it can be promoted.
    /// </summary>
    public static LocalStep? BeforeStart(InstanceRuntime runtime)
    {
        if (runtime.Assignment!.Role != InstanceRole.Follower || runtime.Configuration?.Role is not { } role)
        {
            return null;
        }

        if (role.Primary is not { IsServing: true } primary)
        {
            return RoleInfo.IsFollowing(runtime.NotifiedHashes.GetValueOrDefault(Configuration.RoleKey))
                ? null
                : LocalStep.Status(
                    InstanceState.Pending,
                    $"waits until its primary{(role.Primary is { } known ? $" {known.Instance}" : "")} is healthy"
                );
        }

        return
            runtime.Role.Synced == role.Fingerprint
            || runtime.Assignment.Spec is not { Image: null, Hooks: var hooks }
            || !hooks.ContainsKey(HookNames.Follow)
            ? null
            : LocalStep
                .Status(InstanceState.Preparing, $"copies its data from {primary.Instance}")
                .With(runtime.Role.Pending == role.Fingerprint ? LocalAction.None : LocalAction.Follow);
    }
}

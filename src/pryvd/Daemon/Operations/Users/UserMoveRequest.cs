using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;
using Pryvd.Rpc;
using User = Pryvd.Model.Users.User;

namespace Pryvd.Operations;

/// <summary>Turns a request to move a user into a job.</summary>
internal static class UserMoveRequest
{
    private const long DefaultKeepMs = 600_000;
    private const long DefaultFrozenMs = 60_000;
    private const long MaxDurationMs = 7L * 24 * 3_600_000;

    /// <summary>Runs on the leader. Returns null if the user is already in the target instance.</summary>
    public static PutJob? Start(ClusterState state, User user, MoveUserRequest request)
    {
        if (state.Running.Assignments.ServingOf(user.Instance) is null)
        {
            throw Errors.NotFound(
                $"{user.Instance} is not on any node, so its hooks cannot run. 'pryvd user move --from {user.Instance}' starts it for the move."
            );
        }

        var target =
            request.To.Length > 0
                ? RequestParser.ParseInstance(request.To).First
                : ChooseInstance(state, user.Component, user.Instance, request.MayLeave);
        if (target == user.Instance)
        {
            return null;
        }

        if (target.Component != user.Component)
        {
            throw Errors.Invalid(
                $"{user.Name} is stored in {user.Instance}, and {target} is not an instance of {user.Component}."
            );
        }

        if (!request.MayLeave && !DataResidency.Allows(state, user.Instance, target))
        {
            throw Errors.Conflict(
                $"The data of {user.Name} must stay in its {DataResidency.KeyOf(state, user.Component)}, because "
                    + $"{user.Component} sets 'stays_in'. {target} is in a different location. 'pryvd user move --may-leave' "
                    + "overrides this restriction."
            );
        }

        Require(state, user.Instance, "move");
        Require(state, target, "move");
        var job = UserMoveJob.Create(
            user,
            target,
            Time(request.HasKeepMs, request.KeepMs, DefaultKeepMs),
            Time(request.HasFrozenMs, request.FrozenMs, DefaultFrozenMs)
        );
        return JobRecords.ToProto(new JobChange(job, []));
    }

    /// <summary>Returns the healthy instance with the fewest users.</summary>
    /// <param name="except">The instance that currently stores the user's data, or null for an unknown user.</param>
    /// <param name="mayLeave">Whether the user's data may move outside the location to which it is restricted.</param>
    /// <param name="previousHome">
    /// If the cluster no longer knows the user, the instance that last stored the user's data. Null if unknown.
    /// </param>
    public static InstanceId ChooseInstance(
        ClusterState state,
        string component,
        InstanceId? except,
        bool mayLeave = false,
        InstanceId? previousHome = null
    ) =>
        UserRequests
            .AcceptingInstances(state, component, [])
            .Select(candidate => candidate.Instance.First)
            .Where(instance =>
                instance != except
                && (mayLeave || (except ?? previousHome) is not { } home || DataResidency.Allows(state, home, instance))
            )
            .OrderBy(instance => state.UserCounts.GetValueOrDefault(instance))
            .ThenBy(instance => instance)
            .Cast<InstanceId?>()
            .FirstOrDefault()
        ?? throw Errors.Conflict(
            $"No {(except is null ? "" : "other ")}instance of {component} accepts users now; '{Suggestion.Show.For(component)}' shows the instances."
        );

    /// <param name="action">The requested action, such as "move".</param>
    public static void Require(ClusterState state, InstanceId instance, string action)
    {
        var assignment = state.Running.Assignments.ServingOf(instance)
            ?? throw Errors.NotFound(
                $"There is no instance {instance}; '{Suggestion.Show.For(instance.Component)}' shows the instances."
            );
        if (DescribeMissingHooks(assignment) is { Length: > 0 } missing)
        {
            throw Errors.Conflict($"{instance} cannot {action} users: {missing}");
        }

        if (state.Nodes.Find(assignment.Node) is not { } node || !RouteTable.IsServing(state, assignment, node))
        {
            throw Errors.Conflict(
                $"{instance} is not healthy, so nothing was started; '{Suggestion.Explain.For(instance)}' shows why."
            );
        }
    }

    /// <summary>Describes the hooks that the component lacks, or returns an empty string if it has all of them.</summary>
    public static string DescribeMissingHooks(Assignment assignment) =>
        UserMoveJob.Hooks.Where(hook => !assignment.Spec.Hooks.ContainsKey(hook)).ToList() is { Count: > 0 } missing
            ? $"its component is missing these hooks: {string.Join(", ", missing)}. The chapter 'Moving users' of docs/reference/hooks.md describes each hook."
            : "";

    private static TimeSpan Time(bool hasValue, long valueMs, long defaultMs)
    {
        if (!hasValue)
        {
            return TimeSpan.FromMilliseconds(defaultMs);
        }

        return valueMs is >= 0 and <= MaxDurationMs
            ? TimeSpan.FromMilliseconds(valueMs)
            : throw Errors.Invalid($"{valueMs} ms is out of range; the time must be from 0 to 7 days.");
    }
}

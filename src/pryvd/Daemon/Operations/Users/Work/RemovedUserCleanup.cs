using Microsoft.Extensions.Logging;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Operations.Work;

/// <summary>
/// Keeps a note in each running instance's data folder of which users have been removed. A snapshot of the folder then shows
/// which removed users it may still contain. Also deletes the data of users who were removed while this node was down.
/// </summary>
internal sealed class RemovedUserCleanup(AgentContext context)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);

    private readonly RemovedUserCleaner _removedUsers = RemovedUserCleaner.Create(context);
    private readonly Dictionary<InstanceId, string> _lastErrors = [];

    /// <summary>The user count of each instance when its data folder was last checked.</summary>
    private readonly Dictionary<InstanceId, long> _userCounts = [];

    /// <summary>
    /// The users and running instances at the last check that found nothing to do. As long as they stay the same, no further
    /// check is needed.
    /// </summary>
    private object? _settledState;

    public PeriodicTask Periodic => new("tracking removed users", PollInterval, RunOnceAsync) { DelaysFirstRun = true };

    private async Task RunOnceAsync(CancellationToken cancel)
    {
        var state = context.Session.Store.Read().State;
        object now = (state.UserCounts, state.UserReplicas, state.Running);
        if (!now.Equals(_settledState))
        {
            _settledState = await CheckAllAsync(state, cancel) ? now : null;
        }
    }

    /// <summary>Checks every serving instance on this node for data of removed users.</summary>
    /// <returns>Whether the cleanup is complete in all of these instances.</returns>
    private async Task<bool> CheckAllAsync(ClusterState state, CancellationToken cancel)
    {
        var isDone = true;
        foreach (
            var assignment in state
                .Running.Assignments.On(context.Self.Node)
                .Where(assignment => assignment.Spec.KeepsData && state.Running.IsServing(assignment))
        )
        {
            var error = IsPrimaryOrFollowsServingPrimary(state, assignment)
                ? await TryAsync(
                    assignment,
                    state.UserCounts.GetValueOrDefault(UserStorage.HomeOf(state, assignment.Instance)),
                    cancel
                )
                : null;
            isDone &= error is "";
            if (error is { Length: > 0 } && _lastErrors.GetValueOrDefault(assignment.Instance) != error)
            {
                context.Session.Context.Logger.LogWarning(
                    "The data of {Instance} may still contain removed users: {Problem}",
                    assignment.Instance,
                    error
                );
            }

            _lastErrors[assignment.Instance] = error ?? "";
            if (error is not null)
            {
                var warning = new NodeWarning(NodeWarningKind.UserTaskFailed, $"{assignment.Instance}")
                {
                    Detail = "delete the data of removed users",
                };
                context.Session.Problems.Set($"removed users {assignment.Instance}", error.Length > 0 ? warning : null);
            }
        }

        return isDone;
    }

    /// <summary>
    /// Whether the instance is a primary, or follows a primary that serves requests. Such a primary has already deleted the data
    /// of removed users, and its followers copy that deletion.
    /// </summary>
    private static bool IsPrimaryOrFollowsServingPrimary(ClusterState state, Assignment assignment) =>
        assignment.Role != InstanceRole.Follower
        || (
            state.Running.Assignments.PrimaryOf(assignment.Instance) is { } primary
            && state.Nodes.Find(primary.Node) is { } node
            && RouteTable.IsServing(state, primary, node)
        );

    /// <summary>Deletes the data of removed users from one instance.</summary>
    /// <returns>An error message, an empty string on success, or null while the work is in progress.</returns>
    private async Task<string?> TryAsync(Assignment assignment, long userCount, CancellationToken cancel)
    {
        try
        {
            var result = await _removedUsers.ReconcileAsync(
                assignment,
                userCount != _userCounts.GetValueOrDefault(assignment.Instance),
                context.SuspendForRemovedUsers,
                cancel
            );
            _userCounts[assignment.Instance] = userCount;
            return result;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return failure.Message;
        }
    }
}

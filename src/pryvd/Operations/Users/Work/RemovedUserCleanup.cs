using Microsoft.Extensions.Logging;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Operations.Work;

/// <summary>
/// Records in the home of each running instance which users have been removed, so that every copy of a home shows which users it
/// may contain. A node that was down during a removal may learn of it only after the instance has started again, and then deletes
/// the data here.
/// </summary>
internal sealed class RemovedUserCleanup(AgentContext context)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);

    private readonly RemovedUserCleaner _removedUsers = RemovedUserCleaner.Create(context);
    private readonly Dictionary<InstanceId, string> _lastErrors = [];

    /// <summary>Each instance's user count when it was last recorded in its home.</summary>
    private readonly Dictionary<InstanceId, long> _userCounts = [];

    /// <summary>
    /// The users and running instances at the last time when there was nothing to do. There is no new work until they change.
    /// </summary>
    private object? _settledState;

    public PeriodicTask Periodic => new("the tracking of removed users", PollInterval, RunOnceAsync) { DelaysFirstRun = true };

    private async Task RunOnceAsync(CancellationToken cancel)
    {
        var state = context.Session.Store.Read().State;
        object now = (state.UserCounts, state.UserReplicas, state.Running);
        if (!now.Equals(_settledState))
        {
            _settledState = await CheckAllAsync(state, cancel) ? now : null;
        }
    }

    /// <returns>Whether everything has been recorded.</returns>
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
                ? await TryAsync(assignment, state.UserCounts.GetValueOrDefault(assignment.Instance.First), cancel)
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
        }

        return isDone;
    }

    /// <summary>A follower has the same users as its primary, and a serving primary contains no removed users.</summary>
    private static bool IsPrimaryOrFollowsServingPrimary(ClusterState state, Assignment assignment) =>
        assignment.Role != InstanceRole.Follower
        || (
            state.Running.Assignments.PrimaryOf(assignment.Instance) is { } primary
            && state.Nodes.Find(primary.Node) is { } node
            && RouteTable.IsServing(state, primary, node)
        );

    /// <returns>An error message, an empty string if everything is settled, or null while the work is in progress.</returns>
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

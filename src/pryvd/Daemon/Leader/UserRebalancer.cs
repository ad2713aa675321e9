using Microsoft.Extensions.Logging;
using Pryvd.Commands;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Model.Users;
using Pryvd.Operations;
using Pryvd.Planning;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Leader;

/// <summary>
/// Moves the data of application users off nodes that are short of resources, one user at a time and within the configured hourly
/// limit.
/// </summary>
/// <param name="scores">Returns the health scores that nodes report, or null while this leader has no reports.</param>
/// <param name="minDuration">
/// How long a node must be short of resources before a user's data is moved off it. The delay filters out brief peaks.
/// </param>
internal sealed class UserRebalancer(MemberSession session, Func<Func<NodeId, int?>?> scores, TimeSpan minDuration)
{
    private const int MaxCandidates = 100;

    private static readonly TimeSpan Retention = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan FreezeLimit = TimeSpan.FromMinutes(1);

    private readonly PressureTracker _pressure = new(minDuration);

    public async Task RunAsync(ClusterState state)
    {
        if (state.Settings.UserMovesPerHour == 0 || scores() is not { } scoreOf)
        {
            return;
        }

        var all = UserRebalancePlanner.Plan(state, scoreOf, UserMoveJob.Hooks);
        _pressure.Update([.. all.Select(move => move.Node).Distinct()]);
        var due = all.FirstOrDefault(move => move.To is not null && _pressure.IsSustained(move.Node));
        if (
            due is not null
            && PressureTracker.HasNoActiveMove(state)
            && PressureTracker.CountMovesInLastHour(state, UserMoveJob.Kind.Name) < state.Settings.UserMovesPerHour
            && ChooseUser(state, due) is { } user
        )
        {
            var envelope = RequestIds.Envelope("", new Actor(session.NodeName, -1, 0), PressureTracker.Cause + due.Reason);
            var job = PressureTracker.MarkRebalancing(UserMoveJob.Create(user, due.To!.Value, Retention, FreezeLimit));
            envelope.PutJob = JobRecords.ToProto(new JobChange(job, []));
            await LeaderCalls.ProposeAsync(session, envelope);
            session.Context.Logger.LogInformation(
                "User {User} moves from {From} to {To}: {Reason}",
                user.Name,
                due.From,
                due.To,
                due.Reason
            );
        }
    }

    /// <summary>
    /// Picks a user to move. Users involved in a recent job are skipped, because a move that failed once would fail again.
    /// </summary>
    private User? ChooseUser(ClusterState state, UserRebalance move)
    {
        var touched = state.Jobs.Values.SelectMany(job => job.Subjects).Select(UserEvent.KeyOf).ToHashSet(StringComparer.Ordinal);
        return session
            .Store.Users.ListAfter(move.From.Component, "", move.From, "", MaxCandidates + 1)
            .FirstOrDefault(user => !touched.Contains(user.Key));
    }
}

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
/// Moves users off nodes that are short of resources, one at a time and within the configured hourly limit (S3).
/// </summary>
/// <param name="session">The leader's session.</param>
/// <param name="scores">Returns the health scores that nodes report, or null while this leader has no reports.</param>
/// <param name="patience">How long a node must be short of resources, so that a brief peak moves no user.</param>
internal sealed class UserRelieving(MemberSession session, Func<Func<NodeId, int?>?> scores, TimeSpan patience)
{
    private const int Looked = 100;

    private static readonly TimeSpan Keep = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan Frozen = TimeSpan.FromMinutes(1);

    private readonly Pressure _pressure = new(patience);

    public async Task RunAsync(ClusterState state)
    {
        if (state.Settings.UserMovesPerHour == 0 || scores() is not { } scoreOf)
        {
            return;
        }

        var all = UserRelief.Plan(state, scoreOf, UserMoveJob.Hooks);
        _pressure.Look([.. all.Select(relief => relief.Node).Distinct()]);
        var due = all.FirstOrDefault(relief => relief.To is not null && _pressure.IsLong(relief.Node));
        if (due is not null && Pressure.IsCalm(state) && Pressure.InLastHour(state, UserMoveJob.Kind.Name) < state.Settings.UserMovesPerHour && UserOf(state, due) is { } user)
        {
            var envelope = RequestIds.Envelope("", new Actor(session.NodeName, -1, 0), Pressure.Cause + due.Reason);
            envelope.PutJob = JobRecords.Of(new JobChange(UserMoveJob.Of(user, due.To!.Value, Keep, Frozen), []));
            await LeaderCalls.ProposeAsync(session, envelope);
            session.Parts.Logger.LogInformation("User {User} moves from {From} to {To}: {Reason}", user.Name, due.From, due.To, due.Reason);
        }
    }

    /// <summary>Picks a user that no recent job has involved, because a move that failed once would fail again.</summary>
    private User? UserOf(ClusterState state, ReliefOf relief)
    {
        var touched = state.Jobs.Values.SelectMany(job => job.Subjects).Select(UserEvent.KeyOf).ToHashSet(StringComparer.Ordinal);
        return session.Store.Users.After(relief.From.Component, "", relief.From, "", Looked + 1).FirstOrDefault(user => !touched.Contains(user.Key));
    }
}

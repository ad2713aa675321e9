using System.Diagnostics;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Rows;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Actor = Pryvd.Model.Actor;

namespace Pryvd.Leader;

/// <summary>Removes the rows that purges have left behind, a few batches in each round of the leader's duties.</summary>
internal sealed class PurgeSweeper(MemberSession session)
{
    private const int MaxBatchesPerRound = 8;

    /// <summary>Jobs and alerts can end after the purge.</summary>
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(10);

    /// <summary>For each component with users, the purge that is being swept, and the last row that has been searched.</summary>
    private readonly Dictionary<string, (long PurgedAt, string? After)> _cursors = new(StringComparer.Ordinal);

    private object? _checked;
    private long _checkedAt;

    public async Task RunAsync(ClusterState state)
    {
        var components = state.UserCounts.Keys.Select(instance => instance.Component).Distinct().ToList();
        _cursors.Keys.Except(components).ToList().ForEach(name => _cursors.Remove(name));
        foreach (var component in components.Where(name => state.Running.EmptyFrom(name) > 0))
        {
            await SweepUsersAsync(component, state.Running.EmptyFrom(component));
        }

        state = session.Store.Read().State;
        object inputs = (state.Running.Deleted, state.Settings.Namespaces.Count, state.Vars.DeletedCount);
        if (inputs.Equals(_checked) && Stopwatch.GetElapsedTime(_checkedAt) < CheckInterval)
        {
            return;
        }

        if (PurgeLeftovers.Find(state, session.Time.NowMs) is { } command)
        {
            await ProposeAsync(command);
        }

        (_checked, _checkedAt) = (inputs, Stopwatch.GetTimestamp());
    }

    private async Task SweepUsersAsync(string component, long purgedAt)
    {
        var after = _cursors.TryGetValue(component, out var cursor) && cursor.PurgedAt == purgedAt ? cursor.After : "";
        for (var batch = 0; after is not null && batch < MaxBatchesPerRound; batch++)
        {
            var users = session.Store.Users.ListPurgedAfter(component, after, Limits.WritesInCommand);
            var rows = users.Select(user => UserRow.Key(user.Component, user.Key)).ToList();
            if (rows.Count > 0)
            {
                await ProposeAsync(new ForgetPurged { Users = { rows } });
            }

            after = rows.Count < Limits.WritesInCommand ? null : rows[^1];
            _cursors[component] = (purgedAt, after);
        }
    }

    private Task<CommandReply> ProposeAsync(ForgetPurged command)
    {
        var envelope = RequestIds.Envelope("", new Actor(session.NodeName, -1, 0), "the project or namespace was purged");
        envelope.ForgetPurged = command;
        return LeaderCalls.ProposeAsync(session, envelope);
    }
}

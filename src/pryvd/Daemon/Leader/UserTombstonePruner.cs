using System.Diagnostics;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Operations;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Actor = Pryvd.Model.Actor;

namespace Pryvd.Leader;

/// <summary>
/// Deletes old tombstones, which record that a user left an instance. A tombstone is kept as long as a backup of that instance
/// could still contain the user's data.
/// </summary>
internal sealed class UserTombstonePruner(MemberSession session)
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromHours(1);

    private long _lastCheck = Stopwatch.GetTimestamp();

    public async Task RunAsync(ClusterState state)
    {
        if (Stopwatch.GetElapsedTime(_lastCheck) < CheckInterval)
        {
            return;
        }

        var before = RetentionSpan.MaxRetention(BackupSettings.From(state.Vars)) is { } maxRetention
            ? session.Time.NowMs - (long)maxRetention.TotalMilliseconds
            : 0;
        var old = before > 0 ? session.Store.Users.RemovedBefore(before, Limits.WritesInCommand) : [];
        if (old.Count == 0)
        {
            _lastCheck = Stopwatch.GetTimestamp();
            return;
        }

        var envelope = RequestIds.Envelope(
            "",
            new Actor(session.NodeName, -1, 0),
            "no remaining backup can contain these removed users"
        );
        envelope.RemoveUsers = new RemoveUsers { Former = { old }, FormerBeforeMs = before };
        await LeaderCalls.ProposeAsync(session, envelope);
    }
}

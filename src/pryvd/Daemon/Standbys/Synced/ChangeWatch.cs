using Pryv.Internal.V1;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Sessions;
using Pryvd.Snapshots;

namespace Pryvd.Operations.Work;

/// <summary>
/// Between the syncs of a continuous standby, its node asks the instance's node to report the next change of the data. If there
/// is none for a while, the standby is recorded as current without a sync.
/// </summary>
internal static class ChangeWatch
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>Waits on the instance's node, on a thread of its own because a flush can block.</summary>
    /// <returns>True if the home is known to be unchanged after <see cref="StandbySchedule.ChangeTimeout"/>.</returns>
    public static Task<bool> StaysUnchangedAsync(string home, SourceState state, CancellationToken cancel)
    {
        return Task.Factory.StartNew(Poll, cancel, TaskCreationOptions.LongRunning, TaskScheduler.Default);

        bool Poll()
        {
            for (var deadline = Deadline.In(StandbySchedule.ChangeTimeout); ; cancel.WaitHandle.WaitOne(PollInterval))
            {
                cancel.ThrowIfCancellationRequested();
                var isLast = deadline.IsExpired;
                if (state.HasChanged(home) == false)
                {
                    DurableFile.FlushAll(home);
                }

                var hasChanged = state.HasChanged(home);
                if (hasChanged == true || isLast)
                {
                    return hasChanged == false;
                }
            }
        }
    }

    /// <summary>Asks from the standby's node. Call this only while the standby has the last snapshot that was sent.</summary>
    /// <returns>The time up to which the standby has all writes, or null if it may lack some.</returns>
    public static async Task<long?> AskAsync(ClusterSession session, Assignment assignment, CancellationToken cancel)
    {
        var startedMs = session.Time.NowMs;
        var home = session.Store.Read().State.Nodes.Find(assignment.Node)!;
        var source = new HomeSource(session, home, what => new StreamOpening
        {
            What = what,
            Replica = $"{assignment.Instance}",
            TimeMs = startedMs,
        });
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(2 * StandbySchedule.ChangeTimeout);
        var end = await source.CallAsync(new DataCall { AwaitChange = new() }, timeout.Token);
        return end.Reply is { HasChanged: false }
            ? Math.Min(session.Time.NowMs, startedMs + (long)StandbySchedule.ChangeTimeout.TotalMilliseconds)
            : null;
    }
}

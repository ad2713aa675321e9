using Pryv.Consensus.Replication;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Sessions;

/// <summary>Passes changes of the cluster's timing settings to the replica once they are applied on this node.</summary>
/// <param name="taken">The settings that the replica started with. Entries applied since then may have changed them.</param>
/// <param name="read">Returns the currently applied settings.</param>
/// <param name="take">Called when the timing has changed.</param>
internal sealed class TimingFollower(Settings taken, Func<Settings> read, Action<ReplicaOptions> take)
{
    private static readonly TimeSpan Pace = TimeSpan.FromSeconds(1);

    private Settings _taken = taken;

    public static TimingFollower Of(MemberSession session) =>
        new(session.BegunWith, () => session.Store.Read().State.Settings, options => session.Runner.SetTiming(options.Raft));

    public PeriodicTask Periodic => new("applying the election timing", Pace, () => Follow(read()));

    private void Follow(Settings now)
    {
        if ((now.HeartbeatMs, now.ElectionMs) != (_taken.HeartbeatMs, _taken.ElectionMs))
        {
            take(MemberSession.OptionsOf(now.HeartbeatMs, now.ElectionMs));
        }

        _taken = now;
    }
}

using Pryv.Consensus.Replication;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Sessions;

/// <summary>Timing is a setting of the cluster: each node takes it over when it is applied here.</summary>
/// <param name="taken">What the replica runs with. It has applied some of its log since, and this may be in it.</param>
/// <param name="read">The settings as applied here now.</param>
/// <param name="take">Given what differs.</param>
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

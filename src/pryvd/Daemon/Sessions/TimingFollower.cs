using Pryv.Consensus.Replication;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Sessions;

/// <summary>Applies changes of the heartbeat and election timeouts to the local Raft replica.</summary>
/// <param name="initial">The settings at the time the replica started.</param>
/// <param name="read">Returns the current settings.</param>
/// <param name="apply">Called when the timeouts have changed.</param>
internal sealed class TimingFollower(Settings initial, Func<Settings> read, Action<ReplicaOptions> apply)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private Settings _current = initial;

    public static TimingFollower Create(MemberSession session) =>
        new(
            session.InitialSettings,
            () => session.Store.Read().State.Settings,
            options => session.Runner.SetTiming(options.Raft)
        );

    public PeriodicTask Periodic => new("applying the election timing", PollInterval, () => Follow(read()));

    private void Follow(Settings now)
    {
        if ((now.HeartbeatMs, now.ElectionMs) != (_current.HeartbeatMs, _current.ElectionMs))
        {
            apply(MemberSession.OptionsOf(now.HeartbeatMs, now.ElectionMs));
        }

        _current = now;
    }
}

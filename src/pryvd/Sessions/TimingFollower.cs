using Pryv.Consensus.Replication;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Sessions;

/// <summary>Passes changes of the cluster's timing settings to the replica once they are applied on this node.</summary>
/// <param name="initial">The settings that the replica started with. Entries applied since then may have changed them.</param>
/// <param name="read">Returns the currently applied settings.</param>
/// <param name="apply">Called when the timing has changed.</param>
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

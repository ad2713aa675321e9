using Pryv.Consensus.Replication;
using Pryvd.Health;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Sessions;

/// <summary>Adjusts the heartbeat and election timeouts of the local Raft replica to the settings and to the network.</summary>
/// <param name="initial">The settings at the time the replica started.</param>
/// <param name="read">Returns the current settings.</param>
/// <param name="measure">Returns the current round trip to the leader or, on the leader, to the most distant voter.</param>
/// <param name="apply">Called when the timeouts have changed.</param>
internal sealed class TimingFollower(Settings initial, Func<Settings> read, Func<TimeSpan> measure, Action<ReplicaOptions> apply)
{
    /// <summary>The longest round trip of this many polls counts, because the queues of a busy link empty and fill again.</summary>
    public const int RememberedPolls = 40;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private readonly TimeSpan[] _roundTrips = new TimeSpan[RememberedPolls];
    private int _next;
    private (int HeartbeatMs, int ElectionMs) _current = (initial.HeartbeatMs, initial.ElectionMs);

    public static TimingFollower Create(MemberSession session) =>
        new(
            session.InitialSettings,
            () => session.Store.Read().State.Settings,
            () => RoundTripOf(session),
            options => session.Runner.SetTiming(options.Raft)
        );

    public PeriodicTask Periodic => new("applying the election timing", PollInterval, Poll);

    public void Poll()
    {
        _roundTrips[_next] = measure();
        _next = (_next + 1) % RememberedPolls;
        var settings = read();
        var timing = (settings.HeartbeatMs, ElectionMs: HealthTiming.ElectionMsFor(settings, _roundTrips.Max()));
        if (timing != _current)
        {
            _current = timing;
            apply(MemberSession.OptionsOf(timing.HeartbeatMs, timing.ElectionMs));
        }
    }

    private static TimeSpan RoundTripOf(MemberSession session) =>
        session.IsElected
            ? session.Configuration.Voters.Select(voter => session.Transport.RoundTripTo(voter.Id)).DefaultIfEmpty().Max()
            : session.Transport.RoundTripTo(session.Runner.Status.Leader);
}

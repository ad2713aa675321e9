using Pryv.Consensus.Replication;
using Pryvd.Model;
using Pryvd.Sessions;

namespace Pryvd.Tests.Sessions;

/// <summary>M2: timing settings are persistent, and a restarted member uses them.</summary>
public sealed class TimingFollowerTests
{
    private static readonly Settings Slow = Settings.Default with { HeartbeatMs = 200, ElectionMs = 2_000 };

    private readonly List<ReplicaOptions> _applied = [];

    /// <summary>After a crash the state lags behind the log, so the replica starts with outdated settings.</summary>
    [Fact]
    public async Task Settings_replayed_before_the_first_poll_are_applied()
    {
        await FollowAsync(initial: Settings.Default, now: Slow);
        Assert.Equal(
            (20, 200),
            Assert.Single(_applied) is var options ? (options.Raft.HeartbeatTicks, options.Raft.ElectionTicks) : default
        );
    }

    [Fact]
    public async Task Unchanged_settings_are_not_applied_again()
    {
        await FollowAsync(initial: Slow, now: Slow);
        Assert.Empty(_applied);
    }

    [Theory]
    [InlineData(45, null)]
    [InlineData(100, 80)]
    [InlineData(5_000, 100)]
    public void A_long_round_trip_raises_the_election_timeout_as_far_as_leases_allow(int roundTripMs, int? electionTicks)
    {
        new TimingFollower(
            Settings.Default,
            () => Settings.Default,
            () => TimeSpan.FromMilliseconds(roundTripMs),
            _applied.Add
        ).Poll();

        Assert.Equal(electionTicks, _applied.SingleOrDefault()?.Raft.ElectionTicks);
    }

    [Fact]
    public void The_election_timeout_returns_to_its_setting_only_when_the_link_has_stayed_fast()
    {
        var roundTrips = new Queue<TimeSpan>([TimeSpan.FromMilliseconds(100)]);
        var follower = new TimingFollower(
            Settings.Default,
            () => Settings.Default,
            () => roundTrips.TryDequeue(out var next) ? next : TimeSpan.Zero,
            _applied.Add
        );
        for (var poll = 0; poll < TimingFollower.RememberedPolls; poll++)
        {
            follower.Poll();
        }

        Assert.Single(_applied);
        follower.Poll();
        Assert.Equal([80, 30], _applied.Select(options => options.Raft.ElectionTicks));
    }

    private async Task FollowAsync(Settings initial, Settings now)
    {
        var wasRead = new TaskCompletionSource();
        Settings Read()
        {
            wasRead.TrySetResult();
            return now;
        }

        await new TimingFollower(initial, Read, () => TimeSpan.Zero, _applied.Add)
            .Periodic.RunAsync(TimeProvider.System, wasRead.Task)
            .WaitAsync(TimeSpan.FromSeconds(10));
    }
}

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

    private async Task FollowAsync(Settings initial, Settings now)
    {
        var wasRead = new TaskCompletionSource();
        Settings Read()
        {
            wasRead.TrySetResult();
            return now;
        }

        await new TimingFollower(initial, Read, _applied.Add)
            .Periodic.RunAsync(TimeProvider.System, wasRead.Task)
            .WaitAsync(TimeSpan.FromSeconds(10));
    }
}

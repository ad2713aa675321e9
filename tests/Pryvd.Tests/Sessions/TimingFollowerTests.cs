using Pryv.Consensus.Replication;
using Pryvd.Model;
using Pryvd.Sessions;

namespace Pryvd.Tests.Sessions;

/// <summary>M2: timing settings are persistent, and a restarted member uses them.</summary>
public sealed class TimingFollowerTests
{
    private static readonly Settings Slow = Settings.Default with { HeartbeatMs = 200, ElectionMs = 2_000 };

    private readonly List<ReplicaOptions> _taken = [];

    /// <summary>After a crash the state lags behind the log, so the replica starts with outdated settings.</summary>
    [Fact]
    public async Task What_was_replayed_before_the_first_look_is_taken_over()
    {
        await FollowAsync(begunWith: Settings.Default, now: Slow);
        Assert.Equal((20, 200), Assert.Single(_taken) is var options ? (options.Raft.HeartbeatTicks, options.Raft.ElectionTicks) : default);
    }

    [Fact]
    public async Task What_the_replica_runs_with_already_is_not_passed_on_again()
    {
        await FollowAsync(begunWith: Slow, now: Slow);
        Assert.Empty(_taken);
    }

    private async Task FollowAsync(Settings begunWith, Settings now)
    {
        var looked = new TaskCompletionSource();
        Settings Read()
        {
            looked.TrySetResult();
            return now;
        }

        await new TimingFollower(begunWith, Read, _taken.Add).Periodic.RunAsync(TimeProvider.System, looked.Task).WaitAsync(TimeSpan.FromSeconds(10));
    }
}

using System.Diagnostics;
using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd;

/// <summary>M2, M7, M9: the leader is killed, terminated or frozen while clients write.</summary>
public sealed class LeaderTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const int Clients = 64;

    [Fact]
    [Trait("requirement", "M7")]
    public async Task M7_a_leader_killed_under_64_writing_clients_loses_no_acknowledged_write_and_applies_none_twice()
    {
        await Nodes.FormThreeAsync();
        var leader = await Nodes.LeaderAsync();
        var term = (await leader.StatusAsync()).Term;
        await using var writers = new Writers(Clients, [.. Nodes.Others(leader)]);
        await writers.MoreAsync(2_000);

        var killed = Stopwatch.GetTimestamp();
        leader.Kill();
        var next = await Nodes.LeaderAsync();
        Measured("leader kill -9 to a new leader", Stopwatch.GetElapsedTime(killed));
        await writers.MoreAsync(2_000);
        var longestGap = writers.LongestGapSince(killed);
        Measured("longest time without an acknowledged write after it", longestGap);
        Assert.True((await next.StatusAsync()).Term > term);
        Assert.True(longestGap < TimeSpan.FromSeconds(3), $"no write was acknowledged for {longestGap.TotalMilliseconds:F0} ms");

        await writers.StopAsync();
        await leader.StartAsync();
        await Nodes.VotersAsync(3);
        await Nodes.SameDigestAsync();
        foreach (var node in Nodes.Nodes)
        {
            await writers.VerifyOnAsync(node);
        }
    }

    [Fact]
    [Trait("requirement", "M7")]
    public async Task M7_a_leader_that_gets_SIGTERM_hands_over_leadership_first_and_retried_writes_succeed()
    {
        await Nodes.FormThreeAsync();
        var leader = await Nodes.LeaderAsync();
        var term = (await leader.StatusAsync()).Term;
        await using var writers = new Writers(Clients, [.. Nodes.Others(leader)]);
        await writers.MoreAsync(500);

        var signalledAt = Stopwatch.GetTimestamp();
        var exitCode = leader.TerminateAsync();
        await Until.Holds("another leads", async () => (await Nodes.LeaderAsync()) != leader);
        Measured("SIGTERM to a new leader", Stopwatch.GetElapsedTime(signalledAt));
        var next = (await (await Nodes.LeaderAsync()).StatusAsync()).Term;
        Assert.Equal(0, await exitCode);
        Assert.Contains(leader.Log.Read(), line =>
            line.Contains("Leadership was handed over before the stop", StringComparison.Ordinal)
        );
        Measured("SIGTERM to the end of the process", Stopwatch.GetElapsedTime(signalledAt));
        await writers.MoreAsync(500);
        var longestGap = writers.LongestGapSince(signalledAt);
        Measured("longest time without an acknowledged write after it", longestGap);

        // The term advances by exactly one, because the handover needs no election timeout. The time limit allows for a busy
        // machine.
        Assert.True(longestGap < TimeSpan.FromSeconds(2), $"no write was acknowledged for {longestGap.TotalMilliseconds:F0} ms");
        Assert.Equal(term + 1, next);

        await writers.StopAsync();
        await Nodes.SameDigestAsync();
        await writers.VerifyOnAsync(Nodes.Running.First());
    }

    [Fact]
    [Trait("requirement", "M7")]
    public async Task M7_a_frozen_leader_that_resumes_serves_no_stale_reads_and_becomes_a_follower()
    {
        await Nodes.FormThreeAsync();
        var frozen = await Nodes.LeaderAsync();
        await using var writers = new Writers(8, [.. Nodes.Others(frozen)]);
        await writers.MoreAsync(100);
        frozen.Pause();
        await writers.MoreAsync(100);
        await writers.StopAsync();

        frozen.Resume();
        await writers.VerifyOnAsync(frozen);
        await Nodes.VotersAsync(3);
        await Nodes.SameDigestAsync();
        Assert.NotEqual(frozen, await Nodes.LeaderAsync());
    }
}

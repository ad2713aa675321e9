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

        var (killed, stalls) = (Stopwatch.GetTimestamp(), new Stalls());
        leader.Kill();
        var next = await Nodes.LeaderAsync();
        Measured("leader kill -9 to a new leader", Stopwatch.GetElapsedTime(killed));
        await writers.MoreAsync(Clients);
        var stalled = stalls.Elapsed;
        await writers.MoreAsync(2_000);
        var longestGap = writers.LongestGapSince(killed);
        Measured("longest time without an acknowledged write after it", longestGap);
        Assert.True((await next.StatusAsync()).Term > term);
        Stalls.RequireWithin("no write was acknowledged", longestGap, TimeSpan.FromSeconds(3), stalled);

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
        await Nodes.RaiseElectionTimeoutAsync();
        var leader = await Nodes.LeaderAsync();
        var term = (await leader.StatusAsync()).Term;
        await using var writers = new Writers(Clients, [.. Nodes.Others(leader)]);
        await writers.MoreAsync(500);

        var (signalledAt, stalls) = (Stopwatch.GetTimestamp(), new Stalls());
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

        // The handover does not wait for the election timeout, and the term advances by exactly one.
        Stalls.RequireWithin("no write was acknowledged", longestGap, TimeSpan.FromSeconds(2), stalls.Elapsed);
        Assert.Equal(term + 1, next);

        await writers.StopAsync();
        await Nodes.SameDigestAsync();
        await writers.VerifyOnAsync(Nodes.Running.First());
    }

    [Fact]
    public async Task A_transfer_waits_for_a_voter_that_is_stalled_for_longer_than_the_election_timeout()
    {
        await Nodes.FormThreeAsync();
        await Nodes.RaiseElectionTimeoutAsync(milliseconds: 1_500);
        var leader = await Nodes.LeaderAsync();
        var successor = Nodes.Others(leader)[0];
        (await leader.Cli("var", "set", "pryvd.dead_timeout_ms=120000")).Ok();

        // The successor misses a write, so it cannot take over before it has caught up.
        successor.Pause();
        (await leader.Cli("var", "set", "missed=1")).Ok();
        var askedAt = Stopwatch.GetTimestamp();
        var transfer = leader.Raft.TransferAsync(new() { Node = successor.Name });
        await Until.Holds("the first offer has expired", () =>
            Task.FromResult(Stopwatch.GetElapsedTime(askedAt) > TimeSpan.FromSeconds(2))
        );
        successor.Resume();

        Assert.Equal(successor.Name, (await transfer).Leader);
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

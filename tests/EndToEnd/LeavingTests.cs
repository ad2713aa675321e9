using EndToEnd.Harness;
using Xunit.Abstractions;

namespace EndToEnd;

/// <summary>M8, M9, G6: nodes that leave or are removed from the cluster, and the data that they keep.</summary>
public sealed class LeavingTests(ITestOutputHelper output) : ClusterTest(output)
{
    [Fact]
    [Trait("requirement", "M9")]
    [Trait("requirement", "G6")]
    public async Task M9_G6_a_decommissioned_node_is_rejected_loses_its_vote_and_needs_a_new_token_to_rejoin()
    {
        await Nodes.FormThreeAsync();
        var leader = await Nodes.LeaderAsync();
        var removed = Nodes.Others(leader)[0];
        (await leader.Cli("node", "decommission", removed.Name, "--cause", "disk is dying", "--yes")).Ok();
        await OneVoterOneLearnerAsync([.. Nodes.Others(removed)]);
        await Until.Holds("the removed node says that it is refused", async () =>
            (await removed.StatusAsync())
                .Notices.Concat([(await removed.StatusAsync()).Problem])
                .Any(n => n.Contains("removed", StringComparison.Ordinal))
        );

        await Until.Holds("its status opens with that", async () =>
            (await removed.Cli("status")).Ok().Out is var page
            && page.StartsWith("NOT SAFE  the cluster refuses this node\nREFUSED", StringComparison.Ordinal)
            && !page.Contains("raft recover", StringComparison.Ordinal)
        );

        // The error must say that the node was removed, not that there is no leader, whether or not the node still follows a
        // leader.
        var write = await removed.Cli("var", "set", "x=1", "--timeout", "10s");
        Assert.Equal(1, write.ExitCode);
        Assert.Contains("removed", write.Error, StringComparison.Ordinal);
        (await removed.Cli("raft", "recover", "--yes")).Refused(5, "without this node", "removed");

        removed.Kill();
        Directory.Delete(Path.Combine(removed.DataDir, "log"), recursive: true);
        await removed.StartAsync();
        await Until.Holds("its old identity is not taken back", async () =>
            await removed.StatusAsync() is { State: "stopped" } s && s.Problem.Contains("removed", StringComparison.Ordinal)
        );

        (await removed.Cli("leave", "--force", "--yes")).Ok();
        (await removed.JoinAsync(leader, await TestCluster.TokenAsync(leader))).Ok();
        await Nodes.VotersAsync(3);
        await Nodes.SameDigestAsync();
    }

    [Fact]
    [Trait("requirement", "G6")]
    public async Task G6_a_node_decommissioned_while_it_was_down_finds_its_certificate_revoked()
    {
        await Nodes.FormThreeAsync();
        var removed = Nodes.Others(await Nodes.LeaderAsync())[0];
        removed.Kill();
        (await (await Nodes.LeaderAsync()).Cli("node", "decommission", removed.Name, "--yes")).Ok();
        await OneVoterOneLearnerAsync([.. Nodes.Running]);
        await removed.StartAsync();
        await Until.Holds("it says that it was removed", async () =>
            await removed.StatusAsync() is { } s
            && s.Notices.Append(s.Problem).Any(n => n.Contains("removed", StringComparison.Ordinal))
        );
        await OneVoterOneLearnerAsync([.. Nodes.Others(removed)]);
    }

    [Fact]
    [Trait("requirement", "M8")]
    [Trait("requirement", "M9")]
    public async Task M8_M9_a_leader_that_leaves_hands_over_is_removed_and_keeps_a_copy_of_its_data_without_its_identity()
    {
        await Nodes.FormThreeAsync();
        var leader = await Nodes.LeaderAsync();
        (await leader.Cli("leave", "--yes")).Ok();
        Assert.Equal("new", (await leader.StatusAsync()).State);
        Assert.False(File.Exists(Path.Combine(leader.DataDir, "identity", "cluster.json")));
        var retainedData = Assert.Single(Directory.GetDirectories(leader.DataDir, "left-*"));
        Assert.True(Directory.Exists(Path.Combine(retainedData, "log")));
        await OneVoterOneLearnerAsync([.. Nodes.Others(leader)]);
        Assert.NotEqual(leader, await Nodes.LeaderAsync());

        (await leader.JoinAsync(Nodes.Others(leader)[0], await TestCluster.TokenAsync(Nodes.Others(leader)[0]))).Ok();
        await Nodes.VotersAsync(3);
        var follower = Nodes.Others(await Nodes.LeaderAsync())[0];
        (await follower.Cli("leave", "--purge", "--yes")).Ok();
        Assert.DoesNotContain(Directory.GetDirectories(follower.DataDir, "left-*"), d => d != retainedData);
        await OneVoterOneLearnerAsync([.. Nodes.Others(follower)]);
    }

    /// <summary>No node may remain listed as ready when it is no longer a member.</summary>
    [Fact]
    [Trait("requirement", "M8")]
    public async Task M8_removing_the_raft_member_of_a_running_node_decommissions_the_node()
    {
        await Nodes.FormThreeAsync();
        var leader = await Nodes.LeaderAsync();
        var removed = Nodes.Others(leader)[0];
        (await leader.Cli("raft", "remove", removed.Name, "--yes")).Ok();
        await OneVoterOneLearnerAsync([.. Nodes.Others(removed)]);
        Assert.Contains("decommissioned", (await leader.Cli("node", "show", removed.Name)).Ok().Out, StringComparison.Ordinal);
        await Until.Holds("the removed node says that it is refused", async () =>
            (await removed.StatusAsync())
                .Notices.Append((await removed.StatusAsync()).Problem)
                .Any(n => n.Contains("removed", StringComparison.Ordinal))
        );
    }

    private static Task OneVoterOneLearnerAsync(IReadOnlyList<Node> remaining) =>
        Until.Holds("one voter and one learner stay", async () =>
        {
            var all = await Task.WhenAll(remaining.Select(n => n.StatusAsync()));
            return all.All(s => s.Quorum && s.Members.Select(m => m.Role).Order().SequenceEqual(["learner", "voter"]));
        });
}

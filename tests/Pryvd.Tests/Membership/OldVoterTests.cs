using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Sessions;
using Pryvd.Tests.Api;
using Pryvd.Tests.Sessions;
using Machine = Pryvd.Tests.Sessions.Machine;

namespace Pryvd.Tests.Membership;

/// <summary>
/// M14, M11: the only voter restarts with an older disk. The other node has the later writes, but cannot become leader.
/// </summary>
public sealed class OldVoterTests
{
    [Fact]
    [Trait("Length", "Slow")]
    public async Task The_only_voter_with_an_older_disk_suggests_raft_recover_and_rejoins_after_it()
    {
        var clock = new ShiftedClock();
        await using var cluster = await InProcessCluster.WithVotersAsync(1, clock);
        var (voter, other) = (cluster[0], await cluster.JoinAsync("auto"));
        var starts = StartCount.Read(voter.Host.Folder).Starts;
        await Within.UntilAsync(() =>
            other.Session.Store.Read().State.Nodes.FindActive(voter.Name) is { } node
            && DiskCopies.StartsOf(node, node.Member) == starts
        );
        await voter.StopAsync();
        StartCount.Write(voter.Host.Folder, starts - 1, 0);
        await voter.StartAsync();
        Assert.Equal(NodePhase.Joining, voter.Host.Phase);
        Assert.DoesNotContain("raft recover", voter.Host.Error, StringComparison.Ordinal);

        await Within.UntilAsync(() =>
        {
            clock.Passed += TimeSpan.FromSeconds(1);
            return voter.Host.Error.Contains("'pryvd raft recover'", StringComparison.Ordinal);
        });

        await RecoverAsync(other, voter);
        await Within.UntilAsync(() =>
            voter.Host is { Phase: NodePhase.Running, Error: "" } && InProcessCluster.StateOf(voter) == NodeState.Ready
        );
        await cluster.WaitForSameStateAsync();
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task The_only_voter_does_not_lead_with_an_image_that_was_taken_since_its_last_start()
    {
        await using var cluster = await InProcessCluster.WithVotersAsync(1);
        var (voter, other) = (cluster[0], await cluster.JoinAsync("auto"));
        var (folder, image) = (voter.Host.Folder.Path, $"{voter.Host.Folder.Path}.image");
        await voter.StopAsync();
        using (var copy = System.Diagnostics.Process.Start("cp", ["-a", folder, image]))
        {
            await copy.WaitForExitAsync();
        }

        await voter.StartAsync();
        Assert.Equal(NodePhase.Running, voter.Host.Phase);
        await cluster.WaitForSameStateAsync();
        await voter.StopAsync();
        var starts = StartCount.Read(voter.Host.Folder).Starts;
        Directory.Delete(folder, recursive: true);
        Directory.Move(image, folder);

        // An image of a running machine has the current start count, so only the log shows that it is old.
        StartCount.Write(voter.Host.Folder, starts, 0);
        await voter.StartAsync();

        Assert.Equal(NodePhase.Joining, voter.Host.Phase);
        Assert.Equal(NodePhase.Running, other.Host.Phase);
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task The_only_voter_rejoins_by_itself_after_a_recovery_without_it()
    {
        await using var cluster = await InProcessCluster.WithVotersAsync(1);
        var (voter, other) = (cluster[0], await cluster.JoinAsync("auto"));
        await cluster.WaitForSameStateAsync();
        await voter.StopAsync();
        await RecoverAsync(other, voter);

        await voter.StartAsync();

        await AssertRejoinsAsync(cluster, voter);
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task The_only_voter_that_has_continued_alone_rejoins_when_it_meets_the_survivor()
    {
        await using var cluster = await InProcessCluster.WithVotersAsync(1);
        var (voter, other) = (cluster[0], await cluster.JoinAsync("auto"));
        await cluster.WaitForSameStateAsync();
        await voter.StopAsync();
        await RecoverAsync(other, voter);
        await other.StopAsync();
        await voter.StartAsync();
        await Within.UntilAsync(() => voter.Session.Leads);

        await other.StartAsync();

        await AssertRejoinsAsync(cluster, voter);
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task A_voter_that_has_heard_of_the_recovery_does_not_use_its_log_after_a_restart()
    {
        await using var cluster = await InProcessCluster.WithVotersAsync(1);
        var (voter, other) = (cluster[0], await cluster.JoinAsync("auto"));
        await cluster.WaitForSameStateAsync();
        await other.StopAsync();
        await voter.Host.EndEpochAsync((MemberSession)voter.Session, voter.Session.Epoch.Next());
        await voter.StopAsync();

        await voter.StartAsync();

        Assert.Equal(NodePhase.Joining, voter.Host.Phase);
        Assert.Null(voter.Host.Session);
    }

    private static async Task AssertRejoinsAsync(InProcessCluster cluster, Machine voter)
    {
        await Within.UntilAsync(() =>
            voter.Host is { Phase: NodePhase.Running, Session.Epoch.Value: 2 }
            && InProcessCluster.StateOf(voter) == NodeState.Ready
        );
        await cluster.WaitForSameStateAsync();
        Assert.False(File.Exists(voter.Host.Folder.SupersededPath));
        Assert.Single(Directory.GetDirectories(voter.Host.Folder.Path, "before-rejoin-*"));
    }

    private static async Task RecoverAsync(Machine other, Machine voter)
    {
        await other.Host.ChangeAsync(async () =>
        {
            var session = (MemberSession)other.Session;
            Assert.True(await RecoverFlow.IsLeaderlessAsync(session, CancellationToken.None));
            await RecoverFlow.RequireAloneAsync(session, CancellationToken.None);
            RecoverFlow.RequireKeys(
                other.Host,
                session,
                await File.ReadAllTextAsync(Path.Combine(voter.Host.Folder.Path, "recovery.key")),
                keep: true
            );
            await RecoverFlow.RunAsync(other.Host, session);
            return true;
        });
    }
}

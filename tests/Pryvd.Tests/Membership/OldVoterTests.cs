using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Sessions;
using Pryvd.Tests.Api;
using Pryvd.Tests.Sessions;

namespace Pryvd.Tests.Membership;

/// <summary>
/// M14, M11: the only voter restarts with an older disk. The other node has the later writes, but cannot become leader.
/// </summary>
public sealed class OldVoterTests
{
    [Fact]
    public async Task The_only_voter_with_an_older_disk_names_the_way_out_and_comes_back_by_it()
    {
        var clock = new ShiftedClock();
        await using var land = await Landscape.WithVotersAsync(1, clock);
        var (voter, other) = (land[0], await land.JoinAsync("auto"));
        var told = StartCount.Read(voter.Host.Folder).Starts;
        await Within.UntilAsync(() => other.Session.Store.Read().State.Nodes.FindLiving(voter.Name) is { } node && DiskCopies.StartsOf(node, node.Member) == told);
        await voter.StopAsync();
        StartCount.Write(voter.Host.Folder, told - 1, 0);
        await voter.StartAsync();
        Assert.Equal(NodeStanding.Joining, voter.Host.Standing);
        Assert.DoesNotContain("raft recover", voter.Host.Problem, StringComparison.Ordinal);

        await Within.UntilAsync(() =>
        {
            clock.Passed += TimeSpan.FromSeconds(1);
            return voter.Host.Problem.Contains("'pryvd raft recover'", StringComparison.Ordinal);
        });

        await other.Host.ChangeAsync(async () =>
        {
            var session = (MemberSession)other.Session;
            Assert.True(await RecoverFlow.IsLeaderlessAsync(session, CancellationToken.None));
            await RecoverFlow.RequireAloneAsync(session, CancellationToken.None);
            RecoverFlow.RequireKeys(other.Host, session, await File.ReadAllTextAsync(Path.Combine(voter.Host.Folder.Path, "recovery.key")), keep: true);
            await RecoverFlow.RunAsync(other.Host, session);
            return true;
        });
        await Within.UntilAsync(() => voter.Host is { Standing: NodeStanding.Running, Problem: "" } && Landscape.StateOf(voter) == NodeState.Ready);
        await land.SameStateAsync();
    }
}

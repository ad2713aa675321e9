using Pryv.Consensus.Core;
using Pryvd.Api;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Notices;
using Pryvd.Sessions;
using Pryvd.Tests.Api;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Sessions;
using Machine = Pryvd.Tests.Sessions.Machine;

namespace Pryvd.Tests.Membership;

/// <summary>A node finds out that its disk is an older image, however late it reaches the other nodes.</summary>
public sealed class DiskVerificationTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_node_that_starts_alone_learns_later_whether_its_disk_is_old(bool isOld)
    {
        await using var land = await Landscape.WithVotersAsync(3);
        var machine = land[2];
        var (folder, image) = (machine.Host.Folder.Path, $"{machine.Host.Folder.Path}.image");
        await StartIsRecordedAsync(land, machine);
        await machine.StopAsync();
        using (var copy = System.Diagnostics.Process.Start("cp", ["-a", folder, image]))
        {
            await copy.WaitForExitAsync();
        }

        await machine.StartAsync();
        await StartIsRecordedAsync(land, machine);
        await land.SameStateAsync();
        await Task.WhenAll(land.All.Select(one => one.StopAsync()));
        Directory.Delete(isOld ? folder : image, recursive: true);
        if (isOld)
        {
            Directory.Move(image, folder);
        }

        // Restarts without a network must not raise the count to that of the newer disk.
        var starts = StartCount.Read(machine.Host.Folder).Starts;
        await machine.StartAsync();
        await machine.StopAsync();
        await machine.StartAsync();
        machine.Session.Parts.UseHomes(1_000_000, eachMs: 0);
        Assert.False(machine.Session.Parts.Trust.IsVerified);
        Assert.Equal(starts, StartCount.Read(machine.Host.Folder).Starts);
        Assert.NotEqual(1_000_000, HomesTime.Read(machine.Host.Folder));

        await Task.WhenAll(land[0].StartAsync(), land[1].StartAsync());
        await Within.UntilAsync(() => machine.Host is { Standing: NodeStanding.Running, Session.Parts.Trust.IsVerified: true });
        await land.SameStateAsync();
        Assert.Equal(isOld, land[0].Session.Store.Read().State.Nodes.FindLiving(machine.Name)!.OldDisk is not null);
    }

    [Fact]
    public async Task A_heartbeat_beyond_the_log_makes_a_running_node_verify_its_disk_again()
    {
        await using var land = await Landscape.WithVotersAsync(3);
        var leader = (MemberSession)(await land.LeaderAsync()).Session;
        var follower = (MemberSession)land.All.First(machine => machine.Session != leader).Session;
        await Within.UntilAsync(() => follower.Parts.Trust.IsVerified);
        var (changed, starts) = (follower.Parts.Trust.Changed, follower.Parts.Counted.Starts);

        var beyond = new Pryv.Consensus.LogIndex(follower.Runner.Status.Last.Index.Value + 1_000);
        follower.Receive(new Message.Heartbeat(leader.LogIdentity.Member, follower.LogIdentity.Member, leader.Term, beyond, 0), leader.NodeId);
        Assert.True(changed.IsCompleted);
        await Within.UntilAsync(() => follower.Parts.Trust.IsVerified);
        Assert.Equal(starts, follower.Parts.Counted.Starts);
    }

    [Fact]
    public void Without_a_leader_only_instances_with_other_copies_keep_waiting_and_status_names_them()
    {
        var records = MakeRunning.Cluster().Raised();
        var (plain, copied, self) = (new InstanceId("plain", 0), new InstanceId("copied", 0), new NodeId("id1"));
        ComponentSpec[] specs =
        [
            MakeRunning.Spec("plain"),
            MakeRunning.Spec("copied") with { StandbyMs = 60_000 },
            MakeRunning.Spec("stateless") with { Home = HomePolicy.Anywhere },
        ];
        foreach (var spec in specs)
        {
            records.Apply(MakeRunning.Put(spec));
            records.Apply(MakeRunning.Decide(MakeRunning.Decision(records, "place", spec.Name, 0, "n1")));
        }

        var trust = new DiskTrust();
        Assert.Equal([copied, plain], trust.Waiting(records.State, self).Order());

        trust.EndGrace();
        Assert.Equal([copied], trust.Waiting(records.State, self));
        var alert = Assert.Single(DiskTrustAlerts.Of(trust, records.State, self, hasQuorum: false));
        Assert.Equal((AlertCode.DiskUnverified, "instance/copied/0"), (alert.Code, alert.Subject));

        trust.Release(copied);
        Assert.Empty(trust.Waiting(records.State, self));
    }

    private static Task StartIsRecordedAsync(Landscape land, Machine machine) => Within.UntilAsync(() =>
        machine.Session.Parts.Trust.IsVerified
        && land[0].Session.Store.Read().State.Nodes.FindLiving(machine.Name) is { } node
        && DiskCopies.StartsOf(node, node.Member) == machine.Session.Parts.Counted.Starts);
}

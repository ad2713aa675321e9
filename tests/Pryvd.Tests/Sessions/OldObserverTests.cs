using Pryv.Consensus;
using Pryv.V1;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Sessions;
using Pryvd.Tests.Api;
using Node = Pryvd.Model.Node;

namespace Pryvd.Tests.Sessions;

/// <summary>M14: an observer has no log that could reveal an outdated disk, so it uses its start count instead.</summary>
public sealed class OldObserverTests(OneNode cluster) : IClassFixture<OneNode>
{
    [Fact]
    public async Task An_observer_that_comes_back_with_an_older_disk_says_so_once()
    {
        await using var observer = await TestNode.StartAsync("far");
        var token = await cluster.Node.Tokens.CreateTokenAsync(new CreateTokenRequest { Role = "observer" }, Ask.InTime);
        await observer.Host.ChangeAsync(async () =>
        {
            await JoinFlow.RunAsync(observer.Host, [HostAndPort.Parse(cluster.Node.Host.Address, 0)!], token.Token, "", [], null, CancellationToken.None);
            return true;
        });
        await StartedAsync(1);
        await StartAgainAsync(observer);
        await StartedAsync(2);
        Assert.Null(Far!.OldDisk);

        StartCount.Write(observer.Host.Folder, 1, 0);
        await StartAgainAsync(observer);
        await Within.UntilAsync(() => Far!.OldDisk is not null && observer.Host is { Standing: NodeStanding.Running, Session.Parts.Trust.IsVerified: true });

        // The count continues from the value that the cluster knows, so a restart before the next report loses nothing.
        Assert.Equal(3, StartCount.Read(observer.Host.Folder).Starts);
        var since = Far!.OldDisk;
        await StartAgainAsync(observer);
        await StartedAsync(4);
        Assert.Equal(since, Far!.OldDisk);
    }

    private Node? Far => cluster.Node.Session.Store.Read().State.Nodes.FindLiving("far");

    private Task StartedAsync(long times) => Within.UntilAsync(() => Far is { } node && DiskCopies.StartsOf(node, MemberId.None) == times);

    private static Task StartAgainAsync(TestNode node) => node.Host.ChangeAsync(async () =>
    {
        await node.Host.StopSessionAsync();
        await node.Host.StartSessionAsync();
        return true;
    });
}

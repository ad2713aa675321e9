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
    [Trait("Length", "Slow")]
    public async Task An_observer_that_restarts_with_an_older_disk_reports_it_once()
    {
        await using var observer = await TestNode.StartAsync("far");
        var token = await cluster.Node.Tokens.CreateTokenAsync(
            new CreateTokenRequest { Role = "observer" },
            TestCalls.WithDeadline
        );
        await observer.Host.ChangeAsync(async () =>
        {
            await JoinFlow.RunAsync(
                observer.Host,
                [HostAndPort.Parse(cluster.Node.Host.Address, 0)!],
                token.Token,
                "",
                [],
                null,
                CancellationToken.None
            );
            return true;
        });
        await StartedAsync(1);
        await StartAgainAsync(observer);
        await StartedAsync(2);
        Assert.Null(ObserverNode!.OldDisk);

        StartCount.Write(observer.Host.Folder, 1, 0);
        await StartAgainAsync(observer);
        await Within.UntilAsync(() =>
            ObserverNode!.OldDisk is not null
            && observer.Host is { Phase: NodePhase.Running, Session.Context.Trust.IsVerified: true }
        );

        // The count continues from the value that the cluster knows, so a restart before the next report loses nothing.
        Assert.Equal(3, StartCount.Read(observer.Host.Folder).Starts);
        var since = ObserverNode!.OldDisk;
        await StartAgainAsync(observer);
        await StartedAsync(4);
        Assert.Equal(since, ObserverNode!.OldDisk);
    }

    private Node? ObserverNode => cluster.Node.Session.Store.Read().State.Nodes.FindActive("far");

    private Task StartedAsync(long times) =>
        Within.UntilAsync(() => ObserverNode is { } node && DiskCopies.StartsOf(node, MemberId.None) == times);

    private static Task StartAgainAsync(TestNode node) =>
        node.Host.ChangeAsync(async () =>
        {
            await node.Host.StopSessionAsync();
            await node.Host.StartSessionAsync();
            return true;
        });
}

using System.Net;
using System.Net.Sockets;
using Pryvd.Hosting;
using Pryvd.Tests.Sessions;

namespace Pryvd.Tests.Membership;

/// <summary>M4: joining a cluster.</summary>
public sealed class JoinTests
{
    [Fact]
    public async Task A_node_without_a_group_gets_the_group_that_was_registered_for_its_name()
    {
        await using var cluster = await InProcessCluster.WithVotersAsync(1);
        await cluster[0].CommissionAsync("n2", "eu");

        await cluster.JoinAsync("observer");
        await cluster.JoinAsync("observer");

        var nodes = cluster[0].Session.Store.Read().State.Nodes;
        Assert.Equal(["default", "eu", "default"], nodes.Active.Select(node => node.Group));
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task A_peer_that_never_answers_is_skipped()
    {
        await using var cluster = await InProcessCluster.WithVotersAsync(1);
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();

        await cluster.JoinAsync("observer", firstPeers: HostAndPort.Parse($"{silent.LocalEndpoint}", 0)!);

        Assert.Equal(2, cluster[0].Session.Store.Read().State.Nodes.Active.Count());
    }
}

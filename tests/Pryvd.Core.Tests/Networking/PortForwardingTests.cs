using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Network;
using Pryvd.Specs;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Networking;

public sealed class PortForwardingTests
{
    private const string Git = "component: git\ncommand: [serve]\nports: { ssh: { node: 2222, public: all_nodes } }";

    private static readonly ProtocolPort Ssh = new("tcp", 2222);

    private readonly NetworkWorld _world = new();

    private IEnumerable<(ProtocolPort, Target)> Forwarded =>
        from item in _world.Plan().Forwarding.Ports
        where item.Active is not null
        select (item.Port, item.Active!.Value);

    [Fact]
    public void A_port_on_all_nodes_is_forwarded_while_its_instance_serves_elsewhere()
    {
        Assert.Empty(PortForwardingRules.For(_world.Plan()));
        _world.Run(Git, "n2");
        _world.Run("component: own\ncommand: [serve]\nports: { ssh: { node: 2223, public: all_nodes }, admin: 81 }", "n1");
        Assert.Equal([(Ssh, new Target(_world.AddressOfNode("id2"), 2222))], Forwarded);
        Assert.Equal([new ProtocolPort("tcp", 2223)], _world.Plan().Forwarding.Served);

        _world.Report("git", 0, "unhealthy");
        Assert.Empty(Forwarded);

        _world.Report("git", 0, "healthy");
        _world.Run("component: other\ncommand: [serve]\nports: { ssh: 2222 }", "n1");
        Assert.Empty(Forwarded);
    }

    [Fact]
    public void A_forwarded_connection_ends_with_its_target_but_not_with_a_failed_check()
    {
        _world.Run(Git, "n2");
        var before = _world.Plan();
        var line = "tcp 6 300 ESTABLISHED src=192.0.2.1 dst=10.0.0.1 sport=4711 dport=2222";
        var flow = Flow.Parse($"{line} src={_world.AddressOfNode("id2")} dst=192.0.2.1 sport=2222 dport=4711")!;

        _world.Report("git", 0, "unhealthy");

        Assert.Empty(_world.Plan().Forwarding.RevokedSince(before.Forwarding));
        Assert.False(_world.Plan().IsStaleForward(flow));

        _world.Ok(Make.State("n2", "ready", "unreachable"));
        _world.Ok(Make.State("n2", "unreachable", "dead"));
        Assert.Equal([2222], _world.Plan(down: "id2").Forwarding.RevokedSince(before.Forwarding));
        Assert.True(_world.Plan(down: "id2").IsStaleForward(flow));
    }

    [Fact]
    public void A_node_of_the_previous_release_gets_no_forwarded_connections_and_may_send_none()
    {
        _world.Run(Git, "n2");
        var older = _world.State.Nodes.Find(new NodeId("id2"))! with { CommandVersion = CommandVersions.Floor };
        var state = _world.State with { Nodes = _world.State.Nodes.Put(older) };

        var forwarding = NetworkPlanner.Plan(state, new LocalNetwork(new NodeId("id1"), null))!.Forwarding;

        Assert.False(forwarding.IsActive);
        Assert.Equal([_world.AddressOfNode("id3")], forwarding.Peers.Select(peer => peer.Address));
    }

    [Theory]
    [InlineData("node: auto")]
    [InlineData("node: 53, protocol: udp")]
    public void Only_a_fixed_TCP_port_can_be_on_all_nodes(string keys)
    {
        var yaml = $"component: git\ncommand: [serve]\nports: {{ ssh: {{ {keys}, public: all_nodes }} }}";
        var (_, faults) = SpecFiles.Read([new SpecFile("git.yaml", yaml, new Dictionary<string, ArtifactInfo>())]);

        Assert.Contains("needs a TCP port with a fixed number", $"{Assert.Single(faults)}", StringComparison.Ordinal);
    }
}

using Pryvd.Commands;
using Pryvd.Model;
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
        orderby item.Port.Protocol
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

    [Fact]
    public void The_first_node_of_a_project_forwards_its_published_ports_until_the_project_returns()
    {
        DeployWithPublishedPorts();
        _world.Decide("place", "git", 0, "n2");
        _world.Decide("place", "git", 0, "n3");
        var (away, target) = (_world.Plan().Forwarding, new Target(_world.AddressOfNode("id3"), 2222));

        Assert.Equal([(Ssh, target), (new ProtocolPort("udp", 53), target with { Port = 53 })], Forwarded);
        Assert.All(away.Ports, port => Assert.True(port.Yields));
        Assert.False(PlanOf("id2").IsInUse);
        Assert.Equal(2, PlanOf("id3").Served.Count);

        _world.Decide("place", "git", 0, "n1");

        Assert.False(_world.Plan().Forwarding.IsInUse);
        Assert.Equal([2222], _world.Plan().Forwarding.RevokedSince(away));
        Assert.Equal([53], _world.Plan().Forwarding.RedirectedSince(away));
    }

    [Fact]
    public void Another_project_that_gets_the_port_on_that_node_keeps_its_clients()
    {
        DeployWithPublishedPorts();
        _world.Decide("place", "git", 0, "n2");

        _world.Run("component: other\ncommand: [serve]\nports: { ssh: 2222 }", "n1");

        Assert.Equal([53], Forwarded.Select(item => item.Item1.Number));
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

    private PortForwarding PlanOf(string node) =>
        NetworkPlanner.Plan(_world.State, new LocalNetwork(new NodeId(node), null))!.Forwarding;

    private void DeployWithPublishedPorts()
    {
        const string yaml = """
            component: git
            home: anywhere
            parts: { web: { image: app } }
            ports:
              ssh: { part: web, port: 22, node: 2222 }
              dns: { part: web, port: 53, node: 53, protocol: udp }
              admin: { part: web, port: 80, node: 8080, public: false }
            """;
        var hash = new string('a', 64);
        var images = new Dictionary<string, ArtifactInfo> { ["app"] = new(hash, 1, $"sha256:{hash}") };
        var (specs, faults) = SpecFiles.Read([new SpecFile("git.yaml", yaml, images)]);
        Assert.Empty(faults);
        _world.Ok(ComponentCommandBuilder.Put(specs[0]));
        _world.Decide("place", "git", 0, "n1");
    }
}

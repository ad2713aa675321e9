using Pryvd.Model.Components;
using Pryvd.Model.Networking;
using Pryvd.Network;
using Pryvd.Specs;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Specs;

namespace Pryvd.Tests.Networking;

public sealed class NetworkPlannerTests
{
    private const string Web = """
        component: web
        count: 3
        command: [serve]
        home: anywhere
        exclusive: false
        ports: { http: { internal: 80 }, door: { node: 8443, public: true } }
        """;

    private readonly NetworkWorld _world = new();

    public NetworkPlannerTests() => _world.Run(Web, "n1", "n2", "n3");

    private Service Http => new(_world.AddressOf("web.internal"), "tcp", 80);

    [Fact]
    public void An_unhealthy_instance_gets_no_new_connections_but_keeps_its_old_ones()
    {
        var before = _world.Plan();
        Assert.Equal(
            [before.Network.Mirror, _world.AddressOfNode("id2"), _world.AddressOfNode("id3")],
            before.Services[Http].Active.Select(target => target.Address)
        );
        _world.Report("web", 1, "unhealthy");
        Assert.DoesNotContain(before.Services[Http].Active[1], _world.Plan().Services[Http].Active);
        Assert.False(_world.Plan().Revokes(before));
    }

    [Fact]
    public void A_port_on_all_nodes_is_forwarded_while_its_instance_serves_elsewhere()
    {
        _world.Run("component: git\ncommand: [serve]\nports: { ssh: { node: 2222, public: all_nodes } }", "n2");
        _world.Run("component: own\ncommand: [serve]\nports: { ssh: { node: 2223, public: all_nodes } }", "n1");
        Assert.Equal([new TableElement(Ruleset.Forwarded, "2222", $"{_world.AddressOfNode("id2")} . 2222")], Forwarded());

        _world.Report("git", 0, "unhealthy");
        Assert.Empty(Forwarded());

        _world.Report("git", 0, "healthy");
        _world.Run("component: other\ncommand: [serve]\nports: { ssh: 2222 }", "n1");
        Assert.Empty(Forwarded());

        IEnumerable<TableElement> Forwarded() => _world.Plan().Elements.Where(element => element.Set == Ruleset.Forwarded);
    }

    [Fact]
    public void A_forwarded_connection_ends_with_its_target_but_not_with_a_failed_check()
    {
        _world.Run("component: git\ncommand: [serve]\nports: { ssh: { node: 2222, public: all_nodes } }", "n2");
        var before = _world.Plan();
        var line = "tcp 6 300 ESTABLISHED src=192.0.2.1 dst=10.0.0.1 sport=4711 dport=2222";
        var flow = Flow.Parse($"{line} src={_world.AddressOfNode("id2")} dst={before.Address} sport=2222 dport=4711")!;

        _world.Report("git", 0, "unhealthy");

        Assert.Empty(_world.Plan().RevokedForwards(before));
        Assert.False(_world.Plan().IsStaleForward(flow));

        _world.Ok(Make.State("n2", "ready", "unreachable"));
        _world.Ok(Make.State("n2", "unreachable", "dead"));
        Assert.Equal([2222], _world.Plan(down: "id2").RevokedForwards(before));
        Assert.True(_world.Plan(down: "id2").IsStaleForward(flow));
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

    [Fact]
    public void Connections_to_a_dead_node_are_reset_only_if_its_machine_does_not_answer()
    {
        var before = _world.Plan();
        var flow = new Flow(new Target(before.Address, 40_000), Http, before.Services[Http].Active[1], IsAnswered: true);
        _world.Ok(Make.State("n2", "ready", "unreachable"));
        Assert.True(_world.Plan("id2").Allows(flow));
        _world.Ok(Make.State("n2", "unreachable", "dead"));
        Assert.True(_world.Plan().Allows(flow));
        Assert.False(_world.Plan("id2").Allows(flow));
        Assert.True(_world.Plan("id2").Revokes(before));

        // The instance still takes new connections if there is no better one.
        _world.Report("web", 0, "unhealthy");
        _world.Report("web", 2, "unhealthy");
        Assert.Equal([flow.Target], _world.Plan().Services[Http].Active);
        Assert.Empty(_world.Plan("id2").Services[Http].Active);
    }

    [Fact]
    public void Only_the_private_ports_of_the_node_itself_are_closed() =>
        Assert.Equal(
            [$"tcp . {_world.Records.Assigned("web", 0).Ports["http"]}"],
            _world.Plan().Elements.Where(element => element.Set == Ruleset.Closed).Select(element => element.Key)
        );

    [Theory]
    [InlineData("2001:db8::1", "{ a: auto }", true)]
    [InlineData("2001:db8::1", "{ a: auto, b: { node: 443, public: true } }", false)]
    [InlineData("192.0.2.1", "{ a: auto }", false)]
    public void Only_private_programs_of_an_IPv6_node_listen_on_the_private_address(string host, string ports, bool expected) =>
        Assert.Equal(
            expected,
            PrivateNetwork.ListensOnPrivateAddress(Files.One($"component: a\ncommand: [serve]\nports: {ports}"), host)
        );

    [Fact]
    public void A_stand_in_takes_the_new_connections_at_a_closed_port_while_the_old_process_keeps_its_own()
    {
        var running = _world.State.Running;
        var regular = _world.Records.Assigned("web", 0);
        var assignment = regular with
        {
            Spec = regular.Spec with { UpdateOrder = UpdateOrder.StartFirst },
            SparePorts = new Dictionary<string, int> { ["http/spare"] = 29_000, ["door/spare"] = 29_001 },
        };
        var status = running.StatusOf(regular)! with { State = InstanceState.Starting, Served = new ServedPorts("http=29000") };
        running = running with
        {
            Assignments = running.Assignments.Put(assignment),
            Statuses = running.Statuses.SetItem(regular.Instance, status),
        };
        var plan = NetworkPlanner.Plan(_world.State with { Running = running }, new LocalNetwork(regular.Node, null))!;
        Assert.Equal(new Target(plan.Network.Mirror, 29_000), plan.Services[Http].Active[0]);
        Assert.False(plan.Revokes(_world.Plan()));
        Assert.Contains(new TableElement(Ruleset.Closed, "tcp . 29000"), plan.Elements);
    }

    [Fact]
    public void The_differences_of_random_changes_add_up_to_the_whole_table_and_leave_other_components_alone()
    {
        _world.Run("component: other\ncommand: [serve]\nports: { a: 81 }", "n2");
        var (random, plan) = (new Random(1), _world.Plan());
        var table = new Dictionary<string, string>(StringComparer.Ordinal);
        Load(table, Ruleset.Full(plan));
        for (var step = 0; step < 200; step++)
        {
            var (ordinal, node) = (random.Next(3), $"n{random.Next(1, 4)}");
            var change = ComponentCommandBuilder.Decision(_world.Records, "place", "web", ordinal, node);
            var assignment = _world.Records.Assigned("web", ordinal);
            _world.Records.Apply(
                random.Next(3) == 0
                    ? ComponentCommandBuilder.Decide(change)
                    : ComponentCommandBuilder.Status(
                        assignment.Node.Value,
                        assignment,
                        random.Next(4) == 0 ? "unhealthy" : "healthy"
                    )
            );
            var difference = Ruleset.Difference(plan, plan = _world.Plan());
            Assert.DoesNotContain($"{_world.AddressOf("other.internal")} ", difference, StringComparison.Ordinal);
            Load(table, difference);
            var expected = new Dictionary<string, string>(StringComparer.Ordinal);
            Load(expected, Ruleset.Full(plan));
            Assert.Equal(expected, table);
        }
    }

    [Fact]
    public void A_line_of_conntrack_is_parsed_with_its_translated_target()
    {
        var flow = Flow.Parse(
            "tcp      6 119 SYN_SENT src=10.74.0.5 dst=10.74.200.2 sport=54294 dport=80 [UNREPLIED] "
                + "src=10.74.0.1 dst=10.74.0.5 sport=2000 dport=54294 mark=0 use=1"
        )!;
        Assert.Equal(
            "10.74.0.5:54294 10.74.200.2:80 10.74.0.1:2000 False",
            $"{flow.Client.Address}:{flow.Client.Port} {flow.Service.Address}:{flow.Service.Port} "
                + $"{flow.Target.Address}:{flow.Target.Port} {flow.IsAnswered}"
        );
        Assert.Null(Flow.Parse("icmp     1 29 src=10.74.0.5 dst=10.74.200.2 type=8 code=0 id=1"));
    }

    /// <summary>Applies the element commands of a script as strictly as the kernel does.</summary>
    private static void Load(Dictionary<string, string> table, string script)
    {
        string[] command = [];
        foreach (var line in script.Split('\n'))
        {
            if (line.Contains(" element ", StringComparison.Ordinal))
            {
                command = line.Split(' ');
            }
            else if (line.EndsWith(','))
            {
                var key = $"{command[4]} {line.TrimEnd(',').Split(" : ")[0]}";
                Assert.True(command[0] == "add" ? table.TryAdd(key, line) : table.Remove(key), $"{command[0]} {key}");
            }
        }
    }
}

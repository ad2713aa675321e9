using Pryvd.Model.Components;
using Pryvd.Model.Networking;
using Pryvd.Network;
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
    public void Direct_connections_to_and_from_a_gone_node_end_also_after_its_instances_have_left()
    {
        var (own, other) = (_world.AddressOfNode("id1"), _world.AddressOfNode("id2"));
        var container = Ipv4.Parse("10.89.0.2")!.Value;
        var sent = new Flow(new Target(own, 40_000), new Service(other, "tcp", 80), new Target(other, 80), IsAnswered: true);
        var received = new Flow(new Target(other, 40_000), new Service(own, "tcp", 80), new Target(container, 80), true);
        _world.Ok(Make.State("n2", "ready", "unreachable"));
        Assert.Null(_world.Plan("id2").FindGoneEnd(sent));

        _world.Ok(Make.State("n2", "unreachable", "dead"));
        _world.Decide("remove", "web", 1);

        Assert.Null(_world.Plan().FindGoneEnd(sent));
        Assert.Equal((own, other), _world.Plan("id2").FindGoneEnd(sent));
        Assert.Equal((container, other), _world.Plan("id2").FindGoneEnd(received));
        Assert.Null(_world.Plan("id2").FindGoneEnd(sent with { Service = Http }));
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

using Pryvd.Alerts;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;
using Pryvd.Model.Rows;
using Pryvd.Network;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Specs;

namespace Pryvd.Tests.Networking;

public sealed class NetworkCommandTests
{
    private const string Web = """
        component: web
        count: 2
        command: [serve]
        home: anywhere
        ports: { http: auto }
        routes: { web.example: http }
        """;

    [Theory]
    [InlineData("8.8.0.0/16", 7411, 1380)]
    [InlineData("10.74.0.0/24", 7411, 1380)]
    [InlineData("10.74.1.0/16", 7411, 1380)]
    [InlineData("010.74.0.0/16", 7411, 1380)]
    [InlineData("10.74.0.0/16; flush ruleset", 7411, 1380)]
    [InlineData("10.74.0.0/16", 0, 1380)]
    [InlineData("10.74.0.0/16", 7411, 100)]
    public void Invalid_settings_are_rejected(string range, int port, int mtu) =>
        Assert.Equal("invalid", new NetworkWorld(isOn: false).Records.Apply(NetworkWorld.Set(true, range, port, mtu)).Code);

    [Fact]
    public void The_range_cannot_change_while_the_network_is_on_but_the_mtu_can()
    {
        var world = new NetworkWorld();
        Assert.Equal("conflict", world.Records.Apply(NetworkWorld.Set(range: "10.75.0.0/16")).Code);
        world.Ok(NetworkWorld.Set(mtu: 1200));
        var stored = System.Text.Encoding.UTF8.GetString(world.Records.Rows[Tables.Cluster][ClusterRow.Key]);
        Assert.Equal(world.State.Cluster!.Network, ClusterRow.Read(ClusterRow.Key, stored).Network);
        Assert.Equal(1200, world.State.Cluster.Network!.Mtu);
    }

    [Fact]
    public void A_node_cannot_take_the_key_of_another_node_or_report_other_text()
    {
        var world = new NetworkWorld();
        Assert.Equal("conflict", world.Records.Apply(NetworkWorld.Key("id2", 1)).Code);
        Assert.Equal("invalid", world.Records.Apply(NetworkWorld.Key("id2", "x remove")).Code);
    }

    [Fact]
    public void Addresses_survive_moves_and_are_released_with_their_owners()
    {
        var world = new NetworkWorld();
        world.Run(Web, "n2", "n3");
        var names = NetworkNames.All(world.State).Select(name => (name.Name, name.Address)).ToList();
        Assert.Equal(["web.internal", "0.web.internal", "1.web.internal"], names.Select(name => name.Name));
        world.Decide("place", "web", 0, "n1");
        Assert.Equal(names, NetworkNames.All(world.State).Select(name => (name.Name, name.Address)));

        world.Ok(ComponentCommandBuilder.Delete("web"));
        world.Decide("remove", "web", 0);
        world.Decide("remove", "web", 1);
        world.Ok(Make.Dismiss("n3"));
        Assert.Equal(["node/id1", "node/id2"], world.Records.Rows[Tables.Addresses].Keys);
        Assert.Single(world.Plan().Peers);
    }

    [Fact]
    public void Routes_lead_to_private_addresses_only_while_the_network_is_on()
    {
        var world = new NetworkWorld(isOn: false);
        world.Run(Web, "n2");
        RouteTarget Target() => RouteTable.Build(world.State).Single().Targets.Single();
        var outside = Target().Address;
        world.Ok(NetworkWorld.Set());
        Assert.Equal(($"{world.AddressOfNode("id2")}", outside), (Target().Address, Target().NodeHost));
        world.Ok(NetworkWorld.Set(enabled: false));
        Assert.Equal(outside, Target().Address);
        Assert.Empty(world.Records.Rows[Tables.Addresses]);
    }

    [Fact]
    public void A_proxy_uses_the_private_address_of_its_own_node_only_when_that_address_exists()
    {
        var world = new NetworkWorld(isOn: false, hasKeys: false);
        world.Run(Web, "n2");
        RouteTarget TargetFor(string proxy) => RouteTable.Build(world.State, new NodeId(proxy)).Single().Targets.Single();
        var outside = TargetFor("id2").Address;

        world.Ok(NetworkWorld.Set());
        var inside = $"{world.AddressOfNode("id2")}";
        Assert.Equal((outside, inside), (TargetFor("id2").Address, TargetFor("id1").Address));

        world.Ok(NetworkWorld.Key("id2", 2));
        Assert.Equal(inside, TargetFor("id2").Address);
    }

    [Fact]
    public void Only_components_that_read_the_address_restart()
    {
        var world = new NetworkWorld(isOn: false);
        world.Run(Web, "n2");
        world.Run("component: peer\ncommand: [serve, '${PRYVD_ADDRESS}']", "n2");
        Assert.Equal([new InstanceId("peer", 0)], NetworkChecks.Restarts(world.State));
        world.Ok(NetworkWorld.Set());
        var running = world.State.Running;
        Assert.Equal(
            NetworkChecks.Restarts(world.State),
            running
                .Assignments.All.Where(a => a.IsRestartPending(running.Components[a.Instance.Component]))
                .Select(a => a.Instance)
        );
    }

    [Fact]
    public void Short_names_are_shared_within_a_network_and_own_parts_keep_theirs()
    {
        var world = new NetworkWorld();
        world.Run("component: a\nparts: { web: { command: [x], networks: [n] }, db: { command: [x] } }");
        world.Run("component: b\nparts: { db: { command: [x], networks: [n] }, mail: { command: [x], networks: [n] } }");
        world.Run("component: c\ncommand: [x]\nnetworks: [m, n]");
        world.Run("component: d\ncommand: [x]\nnetworks: [m]");
        IEnumerable<string> Of(string part) => NetworkNames.Aliases(world.State, "a", part).Select(name => name.Name);
        Assert.Equal(["mail", "c"], Of("web"));
        Assert.Equal(["mail", "c"], Of("release"));
        Assert.Empty(Of("db"));
        Assert.Equal(world.AddressOf("mail.b.internal"), NetworkNames.Aliases(world.State, "a", "web")[0].Address);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_clone_does_not_take_over_the_short_names_of_its_original(bool isIsolated)
    {
        var world = new NetworkWorld();
        world.Run("component: app\ncommand: [x]\nnetworks: [n]");
        world.Run("component: shop\nparts: { web: { command: [x] }, db: { command: [x], networks: [n] } }");
        var clone = Clones.SpecOf(world.State.Running.Components["shop"].Spec, "dev-shop", isIsolated);

        // Only a job can create a component that is marked as a clone.
        world.Ok(ComponentCommandBuilder.Put(clone with { Cloned = null }));

        Assert.Equal("shop", Assert.Single(NetworkNames.Aliases(world.State, "app", "")).Spec.Name);
    }

    [Fact]
    public void Colliding_keys_get_different_addresses()
    {
        var table = AddressTable.Empty;
        for (var number = 0; number < 3_000; number++)
        {
            table = table.Put($"instance/a/{number}", table.FindFree($"instance/a/{number}")!.Value);
        }

        Assert.Equal(3_000, table.ByKey.Values.Distinct().Count());
        Assert.All(table.ByKey.Values, offset => Assert.InRange(offset, PrivateNetwork.HalfSize, ushort.MaxValue - 1));
    }

    [Fact]
    public void The_keys_of_the_network_change_without_a_restart()
    {
        var changed = Web.Replace("auto", "{ internal: 81, public: true }", StringComparison.Ordinal) + "\nnetworks: [a]";
        Assert.Equal(RuntimeSpec.Fingerprint(Files.One(Web)), RuntimeSpec.Fingerprint(Files.One(changed)));
    }

    [Theory]
    [InlineData("ports: { a: { port: 80 } }", "for the ports of parts")]
    [InlineData("ports: { a: 80, b: { internal: 80 } }", "another port also has the number 80")]
    [InlineData("ports: { a: 80 }\nroutes: { a.example/admin: { port: a, private: true } }", "plain host name")]
    [InlineData("networks: ['a b']", "not a valid name of a network")]
    public void A_contradictory_file_is_rejected(string keys, string expected) =>
        Assert.Contains(
            expected,
            $"{Assert.Single(Files.Read($"component: a\ncommand: [a]\n{keys}").Faults)}",
            StringComparison.Ordinal
        );

    [Theory]
    [InlineData("203.0.113.5", true)]
    [InlineData("2001:db8::1", true)]
    [InlineData("10.1.2.3", false)]
    [InlineData("172.31.0.1", false)]
    [InlineData("127.0.0.1", false)]
    [InlineData("fd00::1", false)]
    [InlineData("n1.example", false)]
    public void Apply_and_status_warn_of_ports_on_public_addresses_until_the_network_is_on(string host, bool isPublic)
    {
        var world = new NetworkWorld(isOn: false);
        world.Run(Web, "n2");
        var address = host.Contains(':', StringComparison.Ordinal) ? $"[{host}]:7411" : $"{host}:7411";
        world.Ok(
            Make.Envelope(e =>
                e.ReportNode = new()
                {
                    NodeId = "id2",
                    Address = address,
                    CommandVersion = 5,
                }
            )
        );
        Assert.Equal(isPublic, NetworkAlerts.Collect(world.State).Any(alert => alert.Code.Name == "port_exposed"));
        Assert.Equal(isPublic, NetworkAlerts.NoteFor(world.State, Files.One(Web)) is not null);
        Assert.Null(NetworkAlerts.NoteForChange(world.State, Files.One(Web)));
        var withAdmin = Files.One(Web.Replace("http: auto", "http: auto, admin: 9000", StringComparison.Ordinal));
        Assert.Equal(isPublic, NetworkAlerts.NoteForChange(world.State, withAdmin) is not null);
        world.Ok(NetworkWorld.Set());
        Assert.Empty(NetworkAlerts.Collect(world.State));
        Assert.Null(NetworkAlerts.NoteFor(world.State, Files.One(Web)));
    }
}

using System.Text.Json.Nodes;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Networking;
using Pryvd.Model.Receivers;
using Pryvd.Tests.Planning;

namespace Pryvd.Tests.Networking;

/// <summary>Which machines visitors are sent to, and what the delegated name tells about them.</summary>
public sealed class PublicZoneTests
{
    private readonly PlanWorld _world = new();

    public PublicZoneTests()
    {
        foreach (var number in new[] { 1, 2, 3 })
        {
            _world.AddNode($"node{number}", new NodeCapacity(4_000, 8_000), host: $"203.0.113.{number}");
        }

        Put("component: proxy\ncount: each_node");
        Put("component: public-dns\ncount: each_node");
        Set(PublicZone.Key, "prod.example.com");
    }

    private string Zone => PublicZone.Find(_world.State)!.Render(_world.State);

    [Fact]
    public void The_preferred_machine_changes_only_when_it_cannot_serve_and_the_list_is_never_empty()
    {
        Assert.Equal("node1 node2 node3", Check());
        Assert.Equal("node2 node3", Check("node1"));
        Assert.Equal("node2 node1 node3", Check());
        _world.SetState("node2", NodeState.Draining);
        Assert.Equal("node1 node3", Check());
        Assert.Equal("node1 node3", Check("node1", "node2", "node3"));
        Assert.Equal("node2", Check("node1", "node3"));
    }

    [Fact]
    public void Planned_work_waits_for_the_withdrawal_only_while_something_follows_the_addresses()
    {
        _world.SetState("node1", NodeState.Draining);
        string? WaitAfter(TimeSpan time) => ServingNodes.FindWithdrawalWait(_world.State, _world.Node("node1"), time);
        Assert.Null(WaitAfter(TimeSpan.Zero));
        Check();
        Assert.NotNull(WaitAfter(TimeSpan.Zero));
        Assert.Null(WaitAfter(ServingNodes.WithdrawalTime));

        _world.SetState("node2", NodeState.Maintenance);
        _world.SetState("node3", NodeState.Dead);
        Assert.DoesNotContain(ServingNodes.Proxies(_world.State), proxy => proxy.IsWithdrawn);
    }

    [Fact]
    public void A_shutdown_waits_only_if_visitors_get_the_machine_and_can_get_another()
    {
        bool MustWait() => ServingNodes.MustWithdrawBeforeShutdown(_world.State, _world.Node("node1").Id);
        Assert.False(MustWait());
        Check();
        Assert.True(MustWait());
        Check("node1");
        Assert.False(MustWait());
        Check("node2", "node3");
        Assert.False(MustWait());
    }

    [Fact]
    public void The_zone_names_no_node_and_only_projects_with_a_public_web_port()
    {
        Put("component: shop\nports: { https: { node: 443, public: true } }");
        Put("component: payroll\nports: { http: 80 }");
        var node = _world.State.Nodes.Find(_world.State.Running.Assignments.ForComponent("shop").Single().Node)!;
        Assert.Contains($"\nshop A {node.Host}\n", Zone, StringComparison.Ordinal);
        Assert.DoesNotMatch("node|payroll", Zone);
    }

    [Fact]
    public void A_challenge_hides_no_name_and_cannot_add_records()
    {
        Set("dns_txt._acme-challenge.a.b.prod.example.com", "one\ntwo\" \n@ A 192.0.2.1");
        Set("dns_txt._acme-challenge.example.com", "three");
        Assert.Equal(
            ["_acme-challenge 0 TXT \"three\"", "_acme-challenge.a.b 0 TXT \"one\""],
            Zone.Split('\n').Where(line => line.Contains("TXT", StringComparison.Ordinal)).Order(StringComparer.Ordinal)
        );
        Assert.DoesNotContain("192.0.2.1", Zone, StringComparison.Ordinal);
        Assert.All(["a.b", "b", "*.a.b", "*.b"], name => Assert.Contains($"\n{name} 5/5 DYNA", Zone, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("public.ipv4", "203.0.113.5", true)]
    [InlineData("public.ipv4", "none", true)]
    [InlineData("public.ipv4", "5", false)]
    [InlineData("public.ipv4", "2001:db8::5", false)]
    [InlineData("public.ipv6", "2001:DB8::5", true)]
    [InlineData("public.ipv6", "fe80::1%eth0", false)]
    public void A_tag_needs_an_address_of_its_family(string tag, string value, bool isValid) =>
        Assert.Equal(isValid, PublicNode.Validate(new Dictionary<string, string> { [tag] = value }) is null);

    [Fact]
    public void A_command_gets_the_addresses_and_runs_only_when_there_are_some()
    {
        const string json = """{"addresses": "proxy", "command": ["/bin/set", "${ipv4}", "${ipv6}", "to ${preferred_node}"]}""";
        Assert.Null(ReceiverJson.Validate(json));
        Assert.NotNull(ReceiverJson.Validate("""{"addresses": "proxy", "mail": "ops@example.com"}"""));
        var receiver = ReceiverJson.Read("front", json);
        Assert.Null(AddressCommand.Build(_world.State, receiver));

        Check("node1");
        Assert.Equal(["/bin/set", "203.0.113.2 203.0.113.3", "", "to node2"], AddressCommand.Build(_world.State, receiver));
        Assert.Equal(
            ["/bin/set", "203.0.113.2", "203.0.113.3"],
            AddressCommand.Build(_world.State, receiver with { Arguments = [] })
        );
    }

    private string Check(params string[] down)
    {
        var next = ServingNodes.Next(_world.State, proxy => !down.Contains(proxy.Node.Name));
        Set(ServingNodes.Key, next);
        return next;
    }

    private void Set(string key, string text) => _world.Set(key, JsonValue.Create(text).ToJsonString());

    private void Put(string keys)
    {
        _world.PutComponent(Specs.Files.One($"{keys}\ncommand: [serve]"));
        _world.Settle();
    }
}

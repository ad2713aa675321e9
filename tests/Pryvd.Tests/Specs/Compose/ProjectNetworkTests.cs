using Pryvd.Alerts;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;
using Pryvd.Network;
using Pryvd.Specs.Compose;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Networking;

namespace Pryvd.Tests.Specs.Compose;

/// <summary>From the networks of compose files, through real commands, to who reaches whom.</summary>
public sealed class ProjectNetworkTests
{
    private const string Shop = """
        networks: { front: {}, back: { internal: true } }
        services:
          web: { image: app, networks: [front] }
          api: { image: app, networks: [front, back] }
          db: { image: app, networks: [back] }
        """;

    private const string Blog = "services: { blog: { image: app } }";

    private readonly NetworkWorld _world = new();

    [Theory]
    [InlineData("{ default: {} }", "")]
    [InlineData("{ default: { name: shop_front, external: true } }", "api web")]
    [InlineData("{ default: { name: shop_back, external: true } }", "api db")]
    public void Services_reach_those_that_share_a_network(string networks, string expected)
    {
        Deploy("shop", Shop);
        Deploy("blog", $"{Blog}\nnetworks: {networks}");

        Assert.Equal(expected, ReachedBy("blog", "shop"));
        Assert.Equal(
            expected,
            string.Join(' ', NetworkNames.Aliases(_world.State, "blog", "blog").Select(item => item.Name).Order())
        );
        Assert.Equal(
            ["api web", "api db web", "api db"],
            [ReachedBy("web", "shop"), ReachedBy("api", "shop"), ReachedBy("db", "shop")]
        );
        Assert.Equal(expected == "api db", Member("blog").IsInternal);
    }

    [Theory]
    [InlineData("project/blog", "db")]
    [InlineData("default", "db")]
    [InlineData("project/wiki", "")]
    [InlineData("staging", "")]
    public void Allow_from_opens_one_service_in_one_direction(string entry, string expected)
    {
        Deploy("shop", Shop.Replace("[back] }", $"[back], x-pryvd: {{ allow_from: [{entry}] }} }}", StringComparison.Ordinal));
        Deploy("blog", Blog);

        Assert.Equal((expected, ""), (ReachedBy("blog", "shop"), ReachedBy("db", "blog")));
    }

    [Fact]
    public void A_younger_project_cannot_make_a_network_internal()
    {
        Deploy("shop", Shop);
        Deploy("blog", $"{Blog}\nnetworks: {{ default: {{ name: shop_front, internal: true }} }}");

        Assert.False(Member("web").IsInternal);
    }

    [Fact]
    public void A_deployed_project_keeps_its_connections_until_a_person_agrees_and_the_plan_names_them()
    {
        Deploy("shop", Shop, canIsolate: false);
        Deploy("blog", Blog, canIsolate: false);
        Assert.True(SpecJson.IsReleased(SpecJson.Write(_world.State.Running.Components["shop"].Spec)));

        Assert.Empty(Deploy("shop", Shop + "\n  mail: { image: app }"));
        Assert.Equal("api db mail web", ReachedBy("blog", "shop"));
        Assert.Empty(Deploy("shop", Shop));
        var runVersion = _world.State.Running.Components["shop"].RunVersion;

        Assert.Collection(
            Deploy("shop", Shop, mayClosePorts: true),
            note => Assert.Matches(@"from blog to .* shop/web, shop/api, shop/db .* allow_from: \[project/blog\]", note),
            note => Assert.Contains("between shop/db and shop/web", note, StringComparison.Ordinal),
            note => Assert.Matches("from shop/db to .* outside", note)
        );
        Assert.Equal(runVersion, _world.State.Running.Components["shop"].RunVersion);
        Assert.Empty(Deploy("shop", Shop + "\n  mail: { image: app }"));
        Assert.Equal("", ReachedBy("blog", "shop"));
    }

    [Fact]
    public void The_plan_names_only_the_projects_that_are_connected()
    {
        Deploy("blog", Blog);
        Deploy("wiki", Blog);
        Deploy("shop", Shop, canIsolate: false);
        var before = _world.State;
        Deploy("shop", Shop, mayClosePorts: true);
        ServiceCall[] calls = [new("blog", "shop", "db"), new("wiki", "blog", "")];

        var notes = ClosingConnections.FindWarnings(before, _world.State, [Member("db").Component], calls: calls).ToList();

        Assert.Matches(@"^Connected to shop/db now: blog\. .* allow_from: \[project/blog\]", notes[0]);
        Assert.DoesNotContain(notes, note => note.Contains("wiki", StringComparison.Ordinal));
    }

    [Fact]
    public void The_plan_names_no_other_project_to_the_credential_of_one()
    {
        Deploy("blog", Blog);
        Deploy("shop", Shop, canIsolate: false);
        var before = _world.State;
        Deploy("shop", Shop, mayClosePorts: true);
        var grant = new Grant
        {
            Name = "ci",
            Role = AccessRole.Deploy,
            Namespace = "default",
            Projects = ["shop"],
            KeyHash = Make.Hash(1),
            ProofKey = Make.Hash(2),
            CreatedMs = 0,
            ExpiresMs = 0,
            CreatedBy = "",
        };

        var notes = string.Join('\n', ClosingConnections.FindWarnings(before, _world.State, [Member("db").Component], grant));

        Assert.Contains("between other projects and shop/web, shop/api, shop/db", notes, StringComparison.Ordinal);
        Assert.DoesNotContain("blog", notes, StringComparison.Ordinal);
    }

    [Fact]
    public void Only_published_and_declared_ports_stay_open_to_other_projects()
    {
        Deploy(
            "shop",
            """
            x-pryvd: { routes: { shop.example: routed }, ports: { declared: { part: declared, port: 82 } } }
            networks: { back: { internal: true } }
            services:
              published: { image: app, ports: ["8081:81"] }
              declared: { image: app }
              routed: { image: app, expose: [83], x-pryvd: { nodes: 2 } }
              confined: { image: app, ports: ["8084:84"], networks: [back] }
            """
        );
        _world.Decide("place", "shop.routed", 0, "n1");

        var elements = _world.Plan().Elements.ToLookup(element => element.Set, element => element.Key);

        Assert.Equal(["81", "82"], elements[Ruleset.OpenPorts].Select(key => key.Split(' ')[^1]).Distinct().Order());
        Assert.Contains($"{_world.AddressOf("shop.internal")} . tcp . 83", elements[Ruleset.GuardedPorts]);
        Assert.Contains($"{_world.AddressOf("shop.internal")} . tcp . 84", elements[Ruleset.GuardedPorts]);
        Assert.Equal([$"tcp . {_world.Records.Assigned("shop.routed", 0).Ports["routed"]}"], elements[Ruleset.GuardedHere]);
    }

    [Fact]
    public void Copies_stand_ins_and_one_off_containers_have_the_networks_of_their_service()
    {
        Deploy("shop", Shop.Replace("[back] }", "[back], scale: 2 }", StringComparison.Ordinal));
        _world.Decide("place", "shop", 0, "n1");
        string[] names = ["web", "db", "db-2", StandIns.NameOf("db"), OneOffs.Names[0], OneOffs.Names[1]];
        var containers = names.Select(
            (name, i) =>
                new LocalContainer(
                    new InstanceId("shop", 0) with
                    {
                        Part = name,
                    },
                    new ContainerEndpoint(Ipv4.Parse($"10.89.0.{i + 2}")!.Value, 24, Array.Empty<Ipv4>().ToLookup(_ => ""), []),
                    "podman1",
                    name == OneOffs.Names[0] ? Member("db").Process : null
                )
        );

        var plan = NetworkPlanner.Plan(_world.State, new LocalNetwork(new NodeId("id1"), null) { Attached = [.. containers] })!;

        var elements = plan.Elements.ToLookup(element => element.Set, element => element.Key);
        Assert.Equal(["10.89.0.3", "10.89.0.4", "10.89.0.5", "10.89.0.6"], elements[Ruleset.Internal].Order());
        Assert.Equal(["10.89.0.2"], elements[Ruleset.Outbound]);
        Assert.Contains("ip saddr { 10.89.0.2 } ip daddr { 10.89.0.2 } accept", plan.BridgeScript, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("'8000:80'", true)]
    [InlineData("{ published: 8000, target: 80, x-pryvd: { public: true } }", false)]
    public void A_port_that_bypasses_a_later_proxy_raises_an_alert(string port, bool isListed)
    {
        Deploy("shop", $"x-pryvd: {{ routes: {{ shop.example: web }} }}\nservices: {{ web: {{ image: app, ports: [{port}] }} }}");
        _world.Ok(Make.Set("component/shop", ProjectVariables.RecordKey, ProjectRecord.None.ToJson()));
        _world.Run($"component: {ServingNodes.Proxy}\ncommand: [nginx]");
        Assert.Empty(ExposedProjects.Collect(_world.State));

        _world.Run($"component: {ServingNodes.Certificates}\ncommand: [lego]");

        Assert.Equal(isListed, ExposedProjects.Collect(_world.State).Any());
    }

    [Theory]
    [InlineData("""{"name":"a","parts":[{"isolated":true}]}""")]
    [InlineData("""{"name":"a","parts":[{"internal_networks":["b"]}]}""")]
    [InlineData("""{"name":"a","parts":[{"allow_from":["b","project/c"]}]}""")]
    public void The_previous_release_stores_the_keys(string json) => Assert.True(SpecJson.IsReleased(json));

    /// <summary>Returns the plan's notes on connections that close.</summary>
    private List<string> Deploy(string name, string yaml, bool canIsolate = true, bool mayClosePorts = false)
    {
        var before = _world.State;
        var environment = new ComposeEnvironment(_ => null, _ => null, _ => null)
        {
            IsApplied = true,
            CanIsolate = canIsolate,
            MayClosePorts = mayClosePorts,
            Versions = [.. before.Running.Versions.ForComponent(name).Reverse().Select(version => version.Spec)],
        };
        var spec = SuppliedValueTests.SpecOf(ComposeProject.Import("compose.yaml", $"name: {name}\n{yaml}", environment));
        _world.Ok(ComponentCommandBuilder.Put(spec));
        return [.. ClosingConnections.FindWarnings(before, _world.State, [spec])];
    }

    private IEnumerable<NetworkMember> Members() =>
        _world.State.Running.Components.Values.SelectMany(component =>
            new NetworkMembers(_world.State).ClientsIn(component.Spec)
        );

    private NetworkMember Member(string service) => Members().Single(member => member.Process.Name == service);

    private string ReachedBy(string client, string project) =>
        string.Join(
            ' ',
            Members()
                .Where(server => server.Project == project && Member(client).Reaches(server))
                .Select(server => server.Process.Name)
                .Order()
        );
}

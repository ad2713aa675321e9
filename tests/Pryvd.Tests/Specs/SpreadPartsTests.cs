using Pryvd.Health;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Planning;
using Pryvd.Specs;
using Pryvd.Specs.Compose;
using Pryvd.Tests.Planning;

namespace Pryvd.Tests.Specs;

/// <summary>Tests the key 'nodes' of a part: what it allows, and where the copies are placed.</summary>
public sealed class SpreadPartsTests
{
    private const string Routed = "routes: { shop.example: web }";

    [Fact]
    public void Growing_restarts_no_part_and_the_copies_get_only_their_own_ports_and_routes()
    {
        var grown = Shop(3, top: $"{Routed}, standby: 1m");
        var copies = Assert.Single(SpreadParts.Derive(grown));

        Assert.Equal(RuntimeSpec.Fingerprint(Shop(1), withFiles: true), RuntimeSpec.Fingerprint(grown, withFiles: true));
        Assert.Equal(("shop.web", 2, false, false), (copies.Name, copies.Count, copies.KeepsData, copies.IsLeased));
        Assert.Equal(
            [("web", null, 80, false)],
            copies.Ports.Select(port => (port.Name, port.Fixed, port.Inside, port.IsPublic))
        );
        Assert.Equal(["shop.example"], copies.Routes.Select(route => route.Host));
        Assert.Equal("shop", SpecJson.Read(SpecJson.Write(copies)).Owner);
    }

    [Theory]
    [InlineData("volumes: ['uploads:/srv']", "", "it keeps data in 'uploads'")]
    [InlineData("volumes: ['pg:/srv']", "", "it shares data with db in 'pg'")]
    [InlineData("network_mode: 'service:db'", "", "only a container with its own network")]
    [InlineData("", "count: 2", "several instances")]
    [InlineData("", "stays_in: datacenter", "specify that location under 'constraints'")]
    [InlineData("", "routes: { '{user}.example': web }", "can point to only one instance")]
    public void A_part_that_must_stay_on_one_node_is_refused_with_the_reason(string web, string top, string expected) =>
        Assert.Contains(Read(3, web, top, "1").Faults, fault => fault.Message.Contains(expected, StringComparison.Ordinal));

    [Fact]
    public void The_copies_wait_for_the_instance_and_avoid_its_node_although_it_has_the_most_capacity()
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(1_000, 1_000));
        world.AddNode("n2", new NodeCapacity(1_000, 1_000), score: 10);
        world.AddNode("n3", new NodeCapacity(1_000, 1_000), score: 10);
        world.PutComponent(Shop(3));
        world.PutComponent(SpreadParts.Derive(Shop(3)).Single());

        world.Apply(Planner.Plan(world.Input));
        Assert.Empty(Planner.Plan(world.Input).Decisions);
        world.ConvergeInstances();
        world.Apply(Planner.Plan(world.Input));

        Assert.Equal(
            ["shop.web/0 n2", "shop.web/1 n3", "shop/0 n1"],
            world
                .State.Running.Assignments.All.Select(item => $"{item.Instance} {world.Input.NameOf(item.Node)}")
                .Order(StringComparer.Ordinal)
        );
    }

    internal static ComponentSpec Shop(int nodes, string version = "1", string top = Routed)
    {
        var (specs, faults) = Read(nodes, "", top, version);
        Assert.Empty(faults);
        return Assert.Single(specs);
    }

    private static (IReadOnlyList<ComponentSpec> Specs, IReadOnlyList<SpecFault> Faults) Read(
        int nodes,
        string web,
        string top,
        string version
    )
    {
        var yaml = $$"""
            name: shop
            x-pryvd: { {{top}} }
            services:
              web:
                image: web
                command: [serve, v{{version}}]
                ports: ["8000:80"]
                depends_on: [db]
                restart: always
                x-pryvd: { nodes: {{nodes}} }
                {{web}}
              db: { image: db, restart: always, ports: ["5432:5432"], volumes: ["pg:/data"] }
            volumes: { pg: , uploads: }
            """;
        return Import(yaml);
    }

    internal static (IReadOnlyList<ComponentSpec> Specs, IReadOnlyList<SpecFault> Faults) Import(string yaml)
    {
        var project = ComposeProject.Import("compose.yaml", yaml, new ComposeEnvironment(_ => null, _ => null, _ => null));
        var image = new ArtifactInfo(new string('0', 64), 0, $"sha256:{new string('0', 64)}");
        var images = SpecFiles.Contents(project.Yaml).ToDictionary(content => content.Name, _ => image);
        return SpecFiles.Read([new SpecFile("", project.Yaml, images)]);
    }
}

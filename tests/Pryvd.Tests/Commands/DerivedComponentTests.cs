using Pryv.Internal.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Files;
using Pryvd.Api;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;
using Pryvd.Model.Projects;
using Pryvd.Network;
using Pryvd.Tests.Specs;
using Component = Pryvd.Model.Components.Component;

namespace Pryvd.Tests.Commands;

/// <summary>The copies of a part on other nodes follow their component through every change.</summary>
public sealed class DerivedComponentTests
{
    private readonly MemoryRecords _records = ComponentCommandBuilder.Cluster().WithLatestVersion();

    private long _nowMs = Make.StartMs;

    private ComponentTables Running => _records.State.Running;

    private Component Shop => Running.Components["shop"];

    private Component Copies => Running.Components["shop.web"];

    [Fact]
    public void Growing_needs_the_private_network()
    {
        Assert.Contains("pryvd network enable", Put(SpreadPartsTests.Shop(3)).Message, StringComparison.Ordinal);
        Grow();
        Assert.Equal("conflict", Apply(Make.Envelope(envelope => envelope.SetNetwork = new SetNetwork())).Code);
    }

    [Fact]
    public void A_version_reaches_the_copies_only_when_its_update_has_finished()
    {
        Grow();
        Put(SpreadPartsTests.Shop(3, "bad"));
        Step(Shop, "roll_back", to: 1);
        Step(Shop, "finish");
        Put(SpreadPartsTests.Shop(3, "2"));
        Assert.Equal(1, Copies.Version);

        Step(Shop, "finish");

        Assert.Equal("v2", VersionOf(Copies));
        Assert.Equal("updating", ComponentMessages.ToProto(_records.State, Shop).Update.State);
    }

    [Fact]
    public void A_version_that_fails_in_a_copy_is_rolled_back_everywhere()
    {
        Grow();
        Put(SpreadPartsTests.Shop(3, "2"));
        Step(Shop, "finish");
        Put(SpreadPartsTests.Shop(3, "2") with { Priority = 60 });
        var failed = Shop.Version;

        Step(Copies, "roll_back", to: 1);

        Assert.Equal(("v1", "v1", failed), (VersionOf(Shop), VersionOf(Copies), Shop.Update.Failed));
        Assert.Equal(UpdateStage.Returning, Copies.Update.Stage);
    }

    [Fact]
    public void The_copies_are_shown_with_their_component_and_cannot_be_changed_alone()
    {
        Grow();

        Assert.Equal(
            ["shop/0", "shop.web/0", "shop.web/1"],
            ComponentMessages.ToProto(_records.State, Shop).Instances.Select(instance => instance.Id)
        );
        Assert.All(
            [
                ComponentCommandBuilder.Put(Copies.Spec with { Count = 5 }),
                ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("shop.web")),
                ComponentCommandBuilder.Change("shop.web", stopped: true),
                ComponentCommandBuilder.Delete("shop.web"),
            ],
            command => Assert.Contains("is managed through that component", Apply(command).Message, StringComparison.Ordinal)
        );
    }

    [Fact]
    public void Another_component_never_loses_its_name_or_its_data_to_the_copies()
    {
        EnableNetwork();
        Put(ComponentCommandBuilder.Spec("shop.web"));
        Assert.Equal("conflict", Put(SpreadPartsTests.Shop(3)).Code);

        Apply(ComponentCommandBuilder.Delete("shop.web"));
        Assert.Equal("conflict", Put(SpreadPartsTests.Shop(3)).Code);
    }

    [Theory]
    [InlineData("web")]
    [InlineData("web.stand-in")]
    public void A_copy_finds_the_other_parts_under_their_names_and_sees_the_variables_of_the_project(string part)
    {
        Grow();
        Put(SpreadPartsTests.Shop(1) with { Name = "another" });
        Apply(Make.Set("component/shop", "password", "\"secret\""));
        var node = new TemplateData(_records.State, AgentSelf.FromNode(_records.State.Nodes.Find("n2")!), null);

        var alias = Assert.Single(NetworkNames.Aliases(_records.State, "shop.web", part));
        Assert.Equal(("db", "shop"), (alias.Name, alias.Spec.Name));
        Assert.NotNull(node.Variable("shop.web", "password"));
        Assert.Null(node.Variable("another", "password"));
    }

    [Theory]
    [InlineData("{ name: proxy }", "{ external: true, name: proxy }", true)]
    [InlineData("{ external: true }", "{ external: true }", true)]
    [InlineData("{}", "{ external: { name: a_default } }", true)]
    [InlineData("{ name: one }", "{ external: true }", false)]
    [InlineData("{}", "{}", false)]
    public void Projects_find_each_other_only_through_a_shared_network(string first, string second, bool isShared)
    {
        EnableNetwork();
        foreach (var (name, network) in new[] { ("a", first), ("b", second) })
        {
            var services = $"services: {{ {name}1: {{ image: x, restart: always, networks: [front] }} }}";
            Put(SpreadPartsTests.Import($"name: {name}\n{services}\nnetworks: {{ front: {network} }}").Specs.Single());
        }

        Assert.Equal(isShared ? ["b1"] : [], NetworkNames.Aliases(_records.State, "a", "a1").Select(alias => alias.Name));
        Assert.Equal(isShared ? ["a1"] : [], NetworkNames.Aliases(_records.State, "b", "b1").Select(alias => alias.Name));
    }

    [Fact]
    public void Going_back_to_one_node_is_complete_only_when_the_copies_are_gone()
    {
        IEnumerable<string> Awaited() =>
            ComponentMessages
                .ToProto(_records.State, Shop)
                .Instances.Where(instance => instance.Missing == "is waiting to be removed")
                .Select(instance => instance.Id);
        Grow();
        Put(SpreadPartsTests.Shop(1, "2"));
        Step(Shop, "finish");
        Assert.Equal(["shop.web/0", "shop.web/1"], Awaited());

        Remove("shop.web", 0, "id2");
        Remove("shop.web", 1, "id3");

        Assert.Empty(Awaited());
    }

    [Fact]
    public void A_deleted_component_is_gone_only_when_its_copies_are()
    {
        Grow();
        Apply(ComponentCommandBuilder.Delete("shop"));

        Remove("shop", 0, "id1");
        Remove("shop.web", 0, "id2");
        Assert.True(Shop.Deleting);
        Remove("shop.web", 1, "id3");

        Assert.Empty(Running.Components);
        Assert.Equal(["shop"], VersionMessages.Deleted(_records.State).Select(item => item.Name));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void After_any_changes_the_copies_match_their_component_unless_it_is_on_trial(int seed)
    {
        var random = new Random(seed);
        var specs = (
            from nodes in Enumerable.Range(1, 3)
            from version in "123"
            select SpreadPartsTests.Shop(nodes, $"{version}")
        ).ToArray();
        Grow();
        for (var round = 0; round < 60; round++)
        {
            var updating = Pryvd
                .Model.Projects.Target.ComponentsOf(Running, Shop)
                .Where(item => item is { Deleting: false, Update.IsTrial: true })
                .ToArray();
            switch (random.Next(4))
            {
                case 0:
                    Apply(ComponentCommandBuilder.Change("shop", stopped: !Shop.Stopped));
                    break;
                case 1 when updating.Length > 0:
                    Step(random.GetItems(updating, 1)[0], "finish");
                    break;
                case 2 when updating.Length > 0 && Running.Versions.LastThatRan(updating[^1]) is { } previous:
                    Step(updating[^1], "roll_back", previous.Version);
                    break;
                default:
                    Assert.Equal("ok", Put(random.GetItems(specs, 1)[0]).Code);
                    break;
            }

            var active = Running.DerivedFrom("shop").Where(item => !item.Deleting).ToList();
            Assert.All(active, item => Assert.Equal(Shop.Stopped, item.Stopped));

            // Copies are rolled back alone if their component has no version to return to.
            if (!Shop.Update.IsTrial && active.TrueForAll(item => item.Update.Failed == 0))
            {
                Assert.Equal(SpreadParts.Derive(Shop.Spec).Select(SpecJson.Write), active.Select(item => item.SpecJson));
            }
        }
    }

    private static string VersionOf(Component component) => component.Spec.Parts[0].Command[1];

    private void EnableNetwork()
    {
        var network = new SetNetwork
        {
            Enabled = true,
            Range = "10.200.0.0/16",
            Port = PrivateNetwork.DefaultPort,
            Mtu = PrivateNetwork.DefaultMtu,
        };
        Assert.Equal("ok", Apply(Make.Envelope(envelope => envelope.SetNetwork = network)).Code);
    }

    private void Grow()
    {
        EnableNetwork();
        Assert.Equal("ok", Put(SpreadPartsTests.Shop(3)).Code);
        foreach (var (component, ordinal, node) in new[] { ("shop", 0, 1), ("shop.web", 0, 2), ("shop.web", 1, 3) })
        {
            var decision = ComponentCommandBuilder.Decision(_records, "place", component, ordinal, $"n{node}");
            Assert.Empty(Apply(ComponentCommandBuilder.Decide(decision)).Refused);
            Assert.Empty(
                Apply(ComponentCommandBuilder.Status($"id{node}", _records.Assigned(component, ordinal), "healthy")).Refused
            );
        }
    }

    private void Remove(string component, int ordinal, string nodeId)
    {
        Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "stop", component, ordinal)));
        Apply(ComponentCommandBuilder.Status(nodeId, _records.Assigned(component, ordinal), "stopped"));
        var removal = ComponentCommandBuilder.Decision(_records, "remove", component, ordinal);
        Assert.Empty(Apply(ComponentCommandBuilder.Decide(removal)).Refused);
    }

    private void Step(Component component, string action, long to = 0)
    {
        var step = new UpdateStep
        {
            Component = component.Name,
            Action = action,
            Reason = "for the test",
            ComponentVersion = component.Version,
            ToVersion = to,
        };
        Assert.Empty(Apply(Make.Envelope(envelope => envelope.Decide = new Decide { Steps = { step } })).Refused);
    }

    private CommandReply Put(ComponentSpec spec) => Apply(ComponentCommandBuilder.Put(spec));

    private CommandReply Apply(CommandEnvelope command) =>
        _records.Apply(command.At(_nowMs += UpdatePolicy.Default.HealthyForMs));
}

using Grpc.Core;
using Pryv.V1;

namespace Pryvd.Tests.Api;

/// <summary>Requirements M4 and M6: tests the node API, including the settings that the cluster stores for a node name.</summary>
public sealed class NodeServiceTests(OneNode cluster) : IClassFixture<OneNode>
{
    private TestNode Node => cluster.Node;

    [Fact]
    public async Task A_node_is_found_by_name_and_by_id_with_its_history()
    {
        var listed = Assert.Single((await Node.Nodes.ListNodesAsync(new ListNodesRequest(), TestCalls.WithDeadline)).Nodes);
        var byName = await Node.Nodes.GetNodeAsync(new GetNodeRequest { Node = "n1" }, TestCalls.WithDeadline);
        var byId = await Node.Nodes.GetNodeAsync(new GetNodeRequest { Node = listed.Id }, TestCalls.WithDeadline);

        Assert.Equal(byName.Node, byId.Node);
        Assert.Equal(
            ("n1", "ready", Node.Host.Address, "dc1"),
            (byName.Node.Name, byName.Node.State, byName.Node.Address, byName.Node.Datacenter)
        );
        Assert.Equal("r1", byName.Node.Tags["rack"]);
        Assert.Equal(("", "ready"), (byName.History[^1].From, byName.History[^1].To));
        Assert.True(byName.Node.CertificateExpiresMs > DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
    }

    [Theory]
    [InlineData("nobody", StatusCode.NotFound)]
    [InlineData("", StatusCode.InvalidArgument)]
    [InlineData("no name", StatusCode.InvalidArgument)]
    public async Task An_unknown_node_is_refused_by_every_method(string node, StatusCode expected)
    {
        var tag = new TagNodeRequest { Node = node, Set = { ["a"] = "b" } };
        await TestCalls.AssertRejectedAsync(expected, async () =>
            await Node.Nodes.GetNodeAsync(new GetNodeRequest { Node = node }, TestCalls.WithDeadline)
        );
        await TestCalls.AssertRejectedAsync(expected, async () => await Node.Nodes.TagNodeAsync(tag, TestCalls.WithDeadline));
        await TestCalls.AssertRejectedAsync(expected, async () =>
            await Node.Nodes.DecommissionNodeAsync(new DecommissionNodeRequest { Node = node }, TestCalls.WithDeadline)
        );
    }

    [Fact]
    public async Task Commissioning_settings_are_stored_for_the_node_name()
    {
        var request = new CommissionNodeRequest
        {
            Name = "n7",
            Group = "db",
            Tags = { ["disk"] = "nvme" },
            Vars = { ["port"] = "5432" },
        };
        Assert.Equal([1], (await Node.Nodes.CommissionNodeAsync(request, TestCalls.WithDeadline)).Versions);
        await Node.Vars.SetVarsAsync(TestCalls.Set("group/db", "engine", "\"pg\""), TestCalls.WithDeadline);

        var resolved = await Node.Vars.ResolveVarsAsync(new ResolveVarsRequest { Node = "n7" }, TestCalls.WithDeadline);
        Assert.Equal([("engine", "group/db"), ("port", "node/n7")], resolved.Vars.Select(item => (item.Var.Key, item.Var.Scope)));
        var remembered = Node.Session.Store.Read().State.Commissioned["n7"];
        Assert.Equal(("db", "nvme"), (remembered.Group, remembered.Tags.Items["disk"]));
    }

    [Fact]
    public async Task Invalid_commissioning_settings_are_rejected()
    {
        var bad = new[]
        {
            new CommissionNodeRequest { Name = "n 8" },
            new CommissionNodeRequest { Name = "n8", Group = "a/b" },
            new CommissionNodeRequest { Name = "n8", Tags = { ["bad key"] = "" } },
            new CommissionNodeRequest { Name = "n8", Vars = { ["k"] = "no json" } },
        };
        foreach (var request in bad)
        {
            await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
                await Node.Nodes.CommissionNodeAsync(request, TestCalls.WithDeadline)
            );
        }

        Assert.False(Node.Session.Store.Read().State.Commissioned.ContainsKey("n8"));
    }

    [Fact]
    public async Task M12_duties_are_tags_with_fixed_names_and_values()
    {
        Assert.Equal(
            ["manager", "worker"],
            (await Node.Nodes.GetNodeAsync(new GetNodeRequest { Node = "n1" }, TestCalls.WithDeadline)).Node.Duties
        );
        await Node.Nodes.TagNodeAsync(
            new TagNodeRequest { Node = "n1", Set = { ["duty.router"] = "yes", ["duty.worker"] = "no" } },
            TestCalls.WithDeadline
        );
        Assert.Equal(
            ["manager", "router"],
            (await Node.Nodes.GetNodeAsync(new GetNodeRequest { Node = "n1" }, TestCalls.WithDeadline)).Node.Duties
        );
        await Node.Nodes.TagNodeAsync(
            new TagNodeRequest { Node = "n1", Remove = { "duty.router", "duty.worker" } },
            TestCalls.WithDeadline
        );

        foreach (
            var (key, value, expected) in new[]
            {
                ("duty.log", "yes", "Did you mean 'duty.logs'?"),
                ("duty.logs", "on", "yes or no, not 'on'"),
            }
        )
        {
            var rejection = await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
                await Node.Nodes.TagNodeAsync(new TagNodeRequest { Node = "n1", Set = { [key] = value } }, TestCalls.WithDeadline)
            );
            Assert.Contains(expected, rejection.Status.Detail);
        }

        var last = await TestCalls.AssertRejectedAsync(StatusCode.FailedPrecondition, async () =>
            await Node.Nodes.CommissionNodeAsync(
                new CommissionNodeRequest { Name = "n1", Tags = { ["duty.manager"] = "no" } },
                TestCalls.WithDeadline
            )
        );
        Assert.Contains("no other manager", last.Status.Detail);
    }

    [Fact]
    public async Task Tags_are_set_and_removed_and_a_watch_shows_it()
    {
        using var watch = Node.Nodes.WatchNodes(new WatchNodesRequest(), TestCalls.WithDeadline);
        var start = (await watch.NextAsync(1))[0];
        await Node.Nodes.TagNodeAsync(new TagNodeRequest { Node = "n1", Set = { ["zone"] = "a" } }, TestCalls.WithDeadline);
        await Node.Nodes.CommissionNodeAsync(new CommissionNodeRequest { Name = "n9" }, TestCalls.WithDeadline);
        await Node.Nodes.TagNodeAsync(new TagNodeRequest { Node = "n1", Remove = { "zone" } }, TestCalls.WithDeadline);
        var changes = new List<NodeChange>();
        while (changes.LastOrDefault() is not { } last || last.Node.Tags.ContainsKey("zone"))
        {
            changes.AddRange(await watch.NextAsync(1));
            Assert.Equal("n1", changes[^1].Node.Name);
        }

        Assert.All(changes, change => Assert.False(change.Removed));
        using var resumed = Node.Nodes.WatchNodes(new WatchNodesRequest { Since = start.Position }, TestCalls.WithDeadline);
        Assert.Equal(changes[^1], (await resumed.NextAsync(1))[0]);

        await TestCalls.AssertRejectedAsync(StatusCode.NotFound, async () =>
            await Node.Nodes.TagNodeAsync(new TagNodeRequest { Node = "n1", Remove = { "zone" } }, TestCalls.WithDeadline)
        );
        await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
            await Node.Nodes.TagNodeAsync(new TagNodeRequest { Node = "n1" }, TestCalls.WithDeadline)
        );
    }
}

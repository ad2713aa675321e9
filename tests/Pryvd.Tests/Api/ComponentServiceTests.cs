using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Membership;
using Pryvd.Rpc;
using Actor = Pryvd.Model.Actor;

namespace Pryvd.Tests.Api;

/// <summary>R1, O5, T1: components and routes over the local socket.</summary>
public sealed class ComponentServiceTests(OneNode cluster) : IClassFixture<OneNode>
{
    private TestNode Node => cluster.Node;

    private Components.ComponentsClient Components => new(Node.Channel);

    private Routes.RoutesClient Routes => new(Node.Channel);

    [Fact]
    public async Task Files_are_applied_listed_changed_and_deleted()
    {
        var first = await Apply("component: web\ncommand: [/bin/web]\n---\ncomponent: api\ncommand: [/bin/api]\ncount: 2\n");
        Assert.Equal(["web new", "api new"], first.Components.Select(diff => $"{diff.Name} {diff.Change}"));
        Assert.Equal([1, 1], first.Versions);
        var second = await Apply("component: web\ncommand: [/bin/web]\ncount: 3\n");
        Assert.Equal(
            ("changed", "count", "1", "3"),
            (
                second.Components[0].Change,
                second.Components[0].Fields[0].Path,
                second.Components[0].Fields[0].Old,
                second.Components[0].Fields[0].New
            )
        );

        // The other tests of this class share the node and add components of their own.
        var listed = await Components.ListComponentsAsync(
            new ListComponentsRequest { PageSize = 1, PageToken = "ap" },
            TestCalls.WithDeadline
        );
        Assert.Equal(("api", "api"), (Assert.Single(listed.Components).Name, listed.NextPageToken));
        listed = await Components.ListComponentsAsync(
            new ListComponentsRequest { PageSize = 1_000, PageToken = "api" },
            TestCalls.WithDeadline
        );
        Assert.Contains(listed.Components, item => item.Name == "web" && item.Version == 2);
        Assert.Equal("", listed.NextPageToken);

        await Components.ChangeComponentAsync(
            new ChangeComponentRequest { Target = "web", Change = "stop" },
            TestCalls.WithDeadline
        );
        var shown = await Components.GetComponentAsync(new GetComponentRequest { Name = "web" }, TestCalls.WithDeadline);
        Assert.True(shown.Component.Stopped);
        await Components.DeleteComponentAsync(new DeleteComponentRequest { Name = "web", IfVersion = 2 }, TestCalls.WithDeadline);
        await TestCalls.AssertRejectedAsync(StatusCode.NotFound, async () =>
            await Components.GetComponentAsync(new GetComponentRequest { Name = "web" }, TestCalls.WithDeadline)
        );
    }

    [Fact]
    public async Task A_host_name_shared_with_another_component_is_reported()
    {
        const string settings = "count: 0\ncommand: [x]\nports: { http: auto }\nroutes: { shared.example: ";
        await Apply($"component: shared-a\n{settings}{{ port: http, shared: true }} }}");
        await Apply($"component: shared-b\n{settings}{{ port: http, shared: true }} }}");
        var plan = await Components.PlanComponentsAsync(
            new PlanComponentsRequest
            {
                Files =
                {
                    new ComponentFile { Name = "test.yaml", Yaml = $"component: shared-b\n{settings}http }}" },
                },
            },
            TestCalls.WithDeadline
        );

        Assert.Contains(
            "shared-a and shared-b use the same host name shared.example, so requests are split between them.",
            plan.Notes
        );
        await Components.DeleteComponentAsync(new DeleteComponentRequest { Name = "shared-a" }, TestCalls.WithDeadline);
        await Components.DeleteComponentAsync(new DeleteComponentRequest { Name = "shared-b" }, TestCalls.WithDeadline);
    }

    [Theory]
    [InlineData("owned-1.example: http", "owned-1.example: http", true)]
    [InlineData("owned-2.example: http", "owned-2.example: { port: http, shared: true }", true)]
    [InlineData("owned-3.example: { port: http, shared: true }", "owned-3.example: { port: http, shared: true }", false)]
    [InlineData("owned-4.example: http", "owned-4.example/api: http", false)]
    public async Task A_project_cannot_take_the_route_of_another(string owned, string wanted, bool isRefused)
    {
        const string settings = "count: 0\ncommand: [x]\nports: { http: auto }";
        var owner = $"owner-{owned[6]}";
        await Apply($"component: {owner}\n{settings}\nroutes: {{ {owned} }}");
        var file = new ComponentFile { Name = "test.yaml", Yaml = $"component: taker\n{settings}\nroutes: {{ {wanted} }}" };

        var failure = await Record.ExceptionAsync(async () =>
            await Components.PlanComponentsAsync(new PlanComponentsRequest { Files = { file } }, TestCalls.WithDeadline)
        );

        Assert.Equal(isRefused, failure is not null);
        Assert.Contains(isRefused ? $"project {owner}" : "", failure?.Message ?? "", StringComparison.Ordinal);
        await Components.DeleteComponentAsync(new DeleteComponentRequest { Name = owner }, TestCalls.WithDeadline);
    }

    [Fact]
    public async Task A_rollback_cannot_take_back_a_route_that_another_project_has_now()
    {
        const string settings = "count: 0\ncommand: [x]\nports: { http: auto }";
        await Apply($"component: seller\n{settings}\nroutes: {{ sold.example: http }}");
        await Apply($"component: seller\n{settings}");
        await Apply($"component: buyer\n{settings}\nroutes: {{ sold.example: http }}");
        var request = new ApplyComponentsRequest
        {
            Former = new() { Component = "seller", Version = 1 },
        };

        var failure = await Record.ExceptionAsync(async () =>
            await Components.ApplyComponentsAsync(request, TestCalls.WithDeadline)
        );

        Assert.Contains("project buyer", failure?.Message, StringComparison.Ordinal);
        await Components.DeleteComponentAsync(new DeleteComponentRequest { Name = "seller" }, TestCalls.WithDeadline);
        await Components.DeleteComponentAsync(new DeleteComponentRequest { Name = "buyer" }, TestCalls.WithDeadline);
    }

    [Fact]
    public async Task A_plan_shows_only_the_waits_of_its_own_components()
    {
        const string settings = "command: [x]\nconstraints: [{ tag: missing }]\n";
        await Apply($"component: waiting-a\n{settings}");
        var file = new ComponentFile { Name = "test.yaml", Yaml = $"component: waiting-b\n{settings}" };
        var plan = await Components.PlanComponentsAsync(new PlanComponentsRequest { Files = { file } }, TestCalls.WithDeadline);

        Assert.Equal("waiting-b/0", Assert.Single(plan.Waits).Instance);
        await Components.DeleteComponentAsync(new DeleteComponentRequest { Name = "waiting-a" }, TestCalls.WithDeadline);
    }

    /// <summary>The first reply may be lost with the leader that sent it. The reply to the retry must be the same.</summary>
    [Fact]
    public async Task A_retried_apply_reports_the_original_changes()
    {
        await Apply("component: again\ncommand: [/bin/again]\n---\ncomponent: same\ncommand: [x]\n");
        var request = new ApplyComponentsRequest
        {
            RequestId = RequestIds.New(Node.Session.Store.Applied).ToString(),
            Files =
            {
                new ComponentFile
                {
                    Name = "test.yaml",
                    Yaml =
                        "component: again\ncommand: [/bin/again]\ncount: 3\n---\ncomponent: brand-new\ncommand: [x]\n---\ncomponent: same\ncommand: [x]\n",
                },
            },
        };

        var first = await Components.ApplyComponentsAsync(request, TestCalls.WithDeadline);
        await Apply("component: again\ncommand: [/bin/again]\ncount: 4\n");
        var second = await Components.ApplyComponentsAsync(request, TestCalls.WithDeadline);

        Assert.Equal(["changed", "new", "unchanged"], first.Components.Select(diff => diff.Change));
        Assert.Equal(first, second);
    }

    [Fact]
    public async Task Each_error_in_a_file_is_reported_with_its_position_and_nothing_is_changed()
    {
        // The shared node may still be planning the components of other tests.
        await using var node = await TestNode.InitAsync();
        await FirstReport.WaitAsync(node.Session);
        var components = new Components.ComponentsClient(node.Channel);
        var file = new ComponentFile
        {
            Name = "test.yaml",
            Yaml = "component: ok\ncommand: [x]\n---\ncomponent: bad\ncomand: [x]\nhome: no\n",
        };
        var before = node.Session.Store.Read().State.Running;
        var rejection = await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
            await components.ApplyComponentsAsync(new ApplyComponentsRequest { Files = { file } }, TestCalls.WithDeadline)
        );
        Assert.Contains("test.yaml:5:1: ", rejection.Status.Detail, StringComparison.Ordinal);
        Assert.Contains("test.yaml:6:7: ", rejection.Status.Detail, StringComparison.Ordinal);
        Assert.Same(before, node.Session.Store.Read().State.Running);
        await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
            await components.PlanComponentsAsync(new PlanComponentsRequest(), TestCalls.WithDeadline)
        );
    }

    [Fact]
    public async Task An_instance_is_explained_from_local_state_without_a_leader()
    {
        await Apply("component: told\ncommand: [/bin/told]\n");
        var request = new ExplainInstanceRequest
        {
            Instance = "told/0",
            Mode = new ReadMode { Stale = true },
        };
        var reply = await Components.ExplainInstanceAsync(request, TestCalls.WithDeadline);
        Assert.Equal(("told/0", true), (reply.Instance.Id, reply.Info.Stale));
        Assert.Contains("only the leader", Assert.Single(reply.Next), StringComparison.Ordinal);
        request.Instance = "told/7";
        await TestCalls.AssertRejectedAsync(StatusCode.NotFound, async () =>
            await Components.ExplainInstanceAsync(request, TestCalls.WithDeadline)
        );
        request.Instance = "nobody/0";
        await TestCalls.AssertRejectedAsync(StatusCode.NotFound, async () =>
            await Components.ExplainInstanceAsync(request, TestCalls.WithDeadline)
        );
    }

    [Theory]
    [InlineData("nobody", "stop", StatusCode.NotFound)]
    [InlineData("nobody/0", "restart", StatusCode.NotFound)]
    [InlineData("nobody/0", "stop", StatusCode.InvalidArgument)]
    [InlineData("no body", "stop", StatusCode.InvalidArgument)]
    [InlineData("nobody", "dance", StatusCode.InvalidArgument)]
    public async Task An_invalid_change_is_rejected(string target, string change, StatusCode expected) =>
        await TestCalls.AssertRejectedAsync(expected, async () =>
            await Components.ChangeComponentAsync(
                new ChangeComponentRequest { Target = target, Change = change },
                TestCalls.WithDeadline
            )
        );

    [Fact]
    public async Task A_version_condition_applies_to_a_single_component_and_is_enforced()
    {
        const string two = "component: p\ncommand: [x]\n---\ncomponent: q\ncommand: [x]\n";
        await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, () => Apply(two, ifVersion: 0));
        await Apply("component: p\ncommand: [x]\n", ifVersion: 0);
        await TestCalls.AssertRejectedAsync(StatusCode.FailedPrecondition, () =>
            Apply("component: p\ncommand: [y]\n", ifVersion: 0)
        );
    }

    [Fact]
    public async Task A_rollback_restores_a_previous_version_as_a_new_one()
    {
        await Apply("component: back\ncommand: [/bin/one]\n");
        await Apply("component: back\ncommand: [/bin/two]\n");
        var history = await Components.GetComponentHistoryAsync(
            new GetComponentHistoryRequest { Name = "back" },
            TestCalls.WithDeadline
        );
        Assert.Equal([2, 1], history.Versions.Select(item => item.Version));
        Assert.Equal(1, history.RollbackTo);
        Assert.Equal(("command", "component apply"), (history.Versions[0].Fields.Single().Path, history.Versions[0].Cause));

        var previous = new FormerVersion { Component = "back", Version = 1 };
        var plan = await Components.PlanComponentsAsync(new PlanComponentsRequest { Former = previous }, TestCalls.WithDeadline);
        Assert.Equal(("""["/bin/one"]""", 2L), (plan.Components.Single().Fields.Single().New, plan.Versions.Single()));
        var reply = await Components.ApplyComponentsAsync(
            new ApplyComponentsRequest { Former = previous, SeenVersions = { plan.Versions } },
            TestCalls.WithDeadline
        );
        Assert.Equal((3L, "changed"), (reply.Versions.Single(), reply.Components.Single().Change));

        history = await Components.GetComponentHistoryAsync(
            new GetComponentHistoryRequest { Name = "back" },
            TestCalls.WithDeadline
        );
        Assert.Equal(("component rollback to version 1", 2L), (history.Versions[0].Cause, history.RollbackTo));
        previous.Version = 9;
        await TestCalls.AssertRejectedAsync(StatusCode.NotFound, async () =>
            await Components.ApplyComponentsAsync(new ApplyComponentsRequest { Former = previous }, TestCalls.WithDeadline)
        );
        await TestCalls.AssertRejectedAsync(StatusCode.NotFound, async () =>
            await Components.GetComponentHistoryAsync(new GetComponentHistoryRequest { Name = "nobody" }, TestCalls.WithDeadline)
        );
    }

    [Fact]
    public async Task A_version_whose_artifact_is_gone_cannot_be_restored()
    {
        var json = Model.Components.SpecJson.Write(
            new Model.Components.ComponentSpec
            {
                Name = "gone",
                Count = 1,
                Command = ["./x"],
                Artifact = new Model.Components.ArtifactRef(new string('a', 64), 5, Model.Components.ArtifactFormat.File, "x"),
            }
        );
        await Commit(envelope =>
            envelope.PutComponent = new PutComponent
            {
                Writes =
                {
                    new ComponentWrite { Name = "gone", SpecJson = json },
                },
            }
        );
        await Apply("component: gone\ncommand: [/bin/x]\n");
        var request = new ApplyComponentsRequest
        {
            Former = new FormerVersion { Component = "gone", Version = 1 },
        };
        var rejection = await TestCalls.AssertRejectedAsync(StatusCode.FailedPrecondition, async () =>
            await Components.ApplyComponentsAsync(request, TestCalls.WithDeadline)
        );
        Assert.Contains("its artifact x is no longer stored", rejection.Status.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Of_two_concurrent_applies_one_wins_and_the_other_gets_a_conflict()
    {
        const string mine = "component: race\ncommand: [/bin/mine]\n";
        const string theirs = "component: race\ncommand: [/bin/theirs]\n";
        await Apply("component: race\ncommand: [/bin/old]\n");
        await Apply(theirs, seenVersion: 1);
        var rejection = await TestCalls.AssertRejectedAsync(StatusCode.FailedPrecondition, () => Apply(mine, seenVersion: 1));
        Assert.Contains("component race has version 2, not 1", rejection.Status.Detail, StringComparison.Ordinal);
        Assert.Equal("unchanged", (await Apply(theirs, seenVersion: 1)).Components[0].Change);
    }

    [Fact]
    public async Task Instances_and_routes_are_watched()
    {
        await Apply("component: site\ncommand: [/bin/site]\nports: { http: auto }\nroutes: { site.example: http }\n");
        using var instances = Components.WatchInstances(new WatchInstancesRequest { Component = "site" }, TestCalls.WithDeadline);
        using var components = Components.WatchComponents(
            new WatchComponentsRequest { Names = { "site", "none" } },
            TestCalls.WithDeadline
        );
        using var routes = Routes.WatchRoutes(new WatchRoutesRequest(), TestCalls.WithDeadline);
        Assert.Equal(
            [("site", "has no node yet"), ("", "")],
            (await components.NextAsync(2)).Select(change =>
                (change.Component?.Name ?? "", change.Component?.Instances[0].Missing ?? "")
            )
        );
        Assert.True((await instances.NextAsync(1))[0].Synced);
        Assert.Empty(RouteOf((await routes.NextAsync(1))[0]).Targets);

        var state = Node.Session.Store.Read().State;
        var node = state.Nodes.Active.Single();
        var placed = await HealthyInstance.PlaceAsync(
            Node,
            node.Name,
            new Decision
            {
                Component = "site",
                Action = "place",
                Ports = { ["http"] = 21_000 },
                Reason = "the only node",
                ComponentVersion = 1,
            }
        );
        var instance = (await instances.NextAsync(1))[0].Instance;
        Assert.Equal(
            ("site/0", "n1", "pending", "the only node", 21_000),
            (instance.Id, instance.Node, instance.State, instance.Reason, instance.Ports["http"])
        );

        await Commit(envelope =>
            envelope.RecordStatuses = new RecordStatuses
            {
                Nodes =
                {
                    new NodeStatuses
                    {
                        NodeId = node.Id.Value,
                        Statuses =
                        {
                            new StatusRecord
                            {
                                Component = "site",
                                Generation = placed.Index,
                                SpecVersion = 1,
                                State = "healthy",
                            },
                        },
                    },
                },
            }
        );
        instance = (await instances.NextAsync(1))[0].Instance;
        Assert.Equal(("healthy", "", false), (instance.State, instance.Detail, instance.Outdated));
        Assert.Equal(
            ("site/0", 21_000),
            RouteOf((await routes.NextAsync(1))[0]).Targets.Select(target => (target.Instance, target.Port)).Single()
        );
        Assert.Single(RouteOf(await Routes.ListRoutesAsync(new ListRoutesRequest(), TestCalls.WithDeadline)).Targets);

        await Components.ChangeComponentAsync(
            new ChangeComponentRequest { Target = "site/0", Change = "restart" },
            TestCalls.WithDeadline
        );
        instance = (await instances.NextAsync(1))[0].Instance;
        Assert.Equal(
            ("healthy", "its node has not applied the latest change yet", true),
            (instance.State, instance.Detail, instance.Outdated)
        );

        // Changes in quick succession may be merged into one message.
        for (var missing = "?"; missing != "is healthy on n1 (its node has not applied the latest change yet)"; )
        {
            missing = (await components.NextAsync(1))[0].Component.Instances[0].Missing;
        }

        await Components.DeleteComponentAsync(new DeleteComponentRequest { Name = "site" }, TestCalls.WithDeadline);
        Assert.True((await components.NextAsync(1))[0].Component.Deleting);
    }

    private static Route RouteOf(ListRoutesReply reply) => reply.Routes.Single(route => route.Host == "site.example");

    private async Task<ApplyComponentsReply> Apply(string yaml, long? ifVersion = null, long? seenVersion = null)
    {
        var request = new ApplyComponentsRequest
        {
            Files =
            {
                new ComponentFile { Name = "test.yaml", Yaml = yaml },
            },
        };
        if (ifVersion is { } version)
        {
            request.IfVersion = version;
        }

        request.SeenVersions.AddRange(seenVersion is { } shown ? [shown] : []);

        return await Components.ApplyComponentsAsync(request, TestCalls.WithDeadline);
    }

    private Task<CommandReply> Commit(Action<CommandEnvelope> fill)
    {
        var envelope = RequestIds.Envelope("", new Actor("n1", -1, 0), "test");
        fill(envelope);
        return LeaderCalls.ProposeAsync(Node.Session, envelope);
    }
}

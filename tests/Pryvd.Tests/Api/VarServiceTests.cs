using Grpc.Core;
using Pryv.V1;
using Pryvd.Rpc;

namespace Pryvd.Tests.Api;

/// <summary>
/// Requirement M4, invariants 5 and 10: tests every method of the variable API with valid and invalid requests.
/// </summary>
public sealed class VarServiceTests(OneNode cluster) : IClassFixture<OneNode>
{
    private TestNode Node => cluster.Node;

    [Fact]
    public async Task A_variable_is_read_with_its_author_and_log_index()
    {
        var reply = await Node.Vars.SetVarsAsync(TestCalls.Set("", "a.port", " 8080 "), TestCalls.WithDeadline);
        var got = await Node.Vars.GetVarAsync(new GetVarRequest { Key = "a.port" }, TestCalls.WithDeadline);

        Assert.Equal([1], reply.Versions);
        Assert.Equal(("cluster", "8080", 1, reply.Index), (got.Var.Scope, got.Var.Json, got.Var.Version, got.Var.Index));
        Assert.Equal($"{Pryvd.Hosting.Libc.EffectiveUser()}@n1", got.Var.Actor);
        Assert.True(got.Info.AppliedIndex >= reply.Index);
        Assert.False(got.Info.Stale);
    }

    [Fact]
    public async Task A_stale_read_says_how_stale_it_is()
    {
        await Node.Vars.SetVarsAsync(TestCalls.Set("", "stale", "1"), TestCalls.WithDeadline);
        var request = new GetVarRequest
        {
            Key = "stale",
            Mode = new ReadMode { Stale = true },
        };
        Assert.True(Node.Vars.GetVar(request, TestCalls.WithDeadline).Info.Stale);

        // The leader's state has an age while the audit record of the write is being applied.
        await Within.UntilAsync(() => Node.Vars.GetVar(request, TestCalls.WithDeadline).Info.AgeMs == 0);
    }

    [Fact]
    public async Task A_request_in_the_wrong_scope_names_the_right_scope()
    {
        await Node.Vars.SetVarsAsync(TestCalls.Set("node/n7", "elsewhere", "1"), TestCalls.WithDeadline);
        var readError = await Assert.ThrowsAsync<RpcException>(async () =>
            await Node.Vars.GetVarAsync(new GetVarRequest { Key = "elsewhere" }, TestCalls.WithDeadline)
        );
        var deleteError = await Assert.ThrowsAsync<RpcException>(async () =>
            await Node.Vars.DeleteVarAsync(new DeleteVarRequest { Key = "elsewhere" }, TestCalls.WithDeadline)
        );

        Assert.Equal(
            (
                StatusCode.NotFound,
                "There is no variable elsewhere in scope cluster, but there is one in node/n7; add --scope node/n7."
            ),
            (readError.StatusCode, readError.Status.Detail)
        );
        Assert.Equal(readError.Status.Detail, deleteError.Status.Detail);
    }

    [Fact]
    public async Task A_rollback_undoes_a_set_or_a_delete()
    {
        async Task<RollbackVarReply> Rollback(long version = 0, long? ifVersion = null)
        {
            var request = new RollbackVarRequest
            {
                Scope = "group/r",
                Key = "back",
                Version = version,
            };
            if (ifVersion is { } present)
            {
                request.IfVersion = present;
            }

            return await Node.Vars.RollbackVarAsync(request, TestCalls.WithDeadline);
        }

        async Task<string> Read() =>
            (await Node.Vars.GetVarAsync(new GetVarRequest { Scope = "group/r", Key = "back" }, TestCalls.WithDeadline)).Var.Json;

        await TestCalls.AssertRejectedAsync(StatusCode.NotFound, async () => await Rollback());
        await Node.Vars.SetVarsAsync(TestCalls.Set("group/r", "back", "1"), TestCalls.WithDeadline);
        await TestCalls.AssertRejectedAsync(StatusCode.NotFound, async () => await Rollback());
        await Node.Vars.SetVarsAsync(TestCalls.Set("group/r", "back", "2"), TestCalls.WithDeadline);
        await Node.Vars.SetVarsAsync(TestCalls.Set("group/r", "back", "2"), TestCalls.WithDeadline);
        var set = await Rollback();
        Assert.Equal((1, 4, "1"), (set.Former, set.Version, await Read()));

        await Node.Vars.DeleteVarAsync(new DeleteVarRequest { Scope = "group/r", Key = "back" }, TestCalls.WithDeadline);
        await TestCalls.AssertRejectedAsync(StatusCode.FailedPrecondition, async () => await Rollback(ifVersion: 4));
        await Rollback(ifVersion: 0);
        Assert.Equal("1", await Read());
        await Rollback(version: 3);
        Assert.Equal("2", await Read());
        await TestCalls.AssertRejectedAsync(StatusCode.NotFound, async () => await Rollback(version: 5));
    }

    [Fact]
    public async Task A_change_names_the_components_that_use_the_variable_and_those_that_would_fail_to_restart()
    {
        await Node.Vars.SetVarsAsync(TestCalls.Set("", "used.password", "\"x\"", secret: true), TestCalls.WithDeadline);
        await Node.Vars.SetVarsAsync(TestCalls.Set("", "used.limits", "{\"users\":5}"), TestCalls.WithDeadline);
        await HealthyInstance.PutAsync(Node, "uses-a", "environment: { PW: '${var.used.password}' }\n", 7001);
        await HealthyInstance.PutAsync(Node, "uses-b", "files: [{ path: f, template: '{{ var.used.limits.users }}' }]\n", 7002);

        Assert.Empty(
            (await Node.Vars.SetVarsAsync(TestCalls.Set("node/other", "used.password", "1"), TestCalls.WithDeadline)).Notes
        );
        Assert.Equal(
            ["used.password is used by uses-a."],
            (
                await Node.Vars.SetVarsAsync(TestCalls.Set("", "used.password", "\"y\"", secret: true), TestCalls.WithDeadline)
            ).Notes
        );
        var broken = Assert.Single(
            (await Node.Vars.SetVarsAsync(TestCalls.Set("", "used.limits", "{}"), TestCalls.WithDeadline)).Notes
        );
        Assert.StartsWith(
            "used.limits is used by uses-b. uses-b keeps running, but would fail at the next start: file f could not be rendered: ",
            broken,
            StringComparison.Ordinal
        );
        Assert.EndsWith("'pryvd var rollback used.limits' restores the previous value.", broken, StringComparison.Ordinal);
        var deleteNote = Assert.Single(
            (await Node.Vars.DeleteVarAsync(new DeleteVarRequest { Key = "used.password" }, TestCalls.WithDeadline)).Notes
        );
        Assert.Contains(
            "uses-a keeps running, but would fail at the next start: "
                + "variable used.password is not set for uses-a on node n1; "
                + "'pryvd var set --secret used.password=@FILE' sets it for all",
            deleteNote,
            StringComparison.Ordinal
        );

        foreach (var (target, change) in new[] { ("uses-a", "restart"), ("uses-a", "restart_in_turn"), ("uses-a/0", "restart") })
        {
            var rejection = await TestCalls.AssertRejectedAsync(StatusCode.FailedPrecondition, async () =>
                await new Components.ComponentsClient(Node.Channel).ChangeComponentAsync(
                    new ChangeComponentRequest { Target = target, Change = change },
                    TestCalls.WithDeadline
                )
            );
            Assert.StartsWith(
                "uses-a/0 would fail to start again, so nothing is restarted: variable used.password is not set",
                rejection.Status.Detail,
                StringComparison.Ordinal
            );
        }

        await Node.Vars.RollbackVarAsync(new RollbackVarRequest { Key = "used.password" }, TestCalls.WithDeadline);
        await new Components.ComponentsClient(Node.Channel).ChangeComponentAsync(
            new ChangeComponentRequest { Target = "uses-a", Change = "restart" },
            TestCalls.WithDeadline
        );
    }

    [Fact]
    public async Task The_variables_of_a_request_are_set_atomically()
    {
        var request = new SetVarsRequest
        {
            Scope = "group/db",
            Vars =
            {
                new VarAssignment { Key = "all.a", Json = "1" },
                new VarAssignment
                {
                    Key = "all.b",
                    Json = "2",
                    IfVersion = 7,
                    Scope = "node/x",
                },
            },
        };
        await TestCalls.AssertRejectedAsync(StatusCode.FailedPrecondition, async () =>
            await Node.Vars.SetVarsAsync(request, TestCalls.WithDeadline)
        );
        await TestCalls.AssertRejectedAsync(StatusCode.NotFound, async () =>
            await Node.Vars.GetVarAsync(new GetVarRequest { Scope = "group/db", Key = "all.a" }, TestCalls.WithDeadline)
        );

        request.Vars[1].IfVersion = 0;
        Assert.Equal([1, 1], (await Node.Vars.SetVarsAsync(request, TestCalls.WithDeadline)).Versions);
        Assert.Equal(
            "2",
            (await Node.Vars.GetVarAsync(new GetVarRequest { Scope = "node/x", Key = "all.b" }, TestCalls.WithDeadline)).Var.Json
        );
    }

    [Fact]
    public async Task A_retry_with_the_same_request_id_counts_once()
    {
        var request = TestCalls.Set("", "once", "1", ifVersion: 0);
        request.RequestId = RequestIds.New(Node.Session.Store.Applied).ToString();
        var first = await Node.Vars.SetVarsAsync(request, TestCalls.WithDeadline);
        var again = await Node.Vars.SetVarsAsync(request, TestCalls.WithDeadline);

        Assert.Equal(first, again);
        Assert.Equal(1, (await Node.Vars.GetVarAsync(new GetVarRequest { Key = "once" }, TestCalls.WithDeadline)).Var.Version);
    }

    [Fact]
    public async Task A_malformed_request_id_is_refused()
    {
        var request = TestCalls.Set("", "id", "1");
        request.RequestId = "mine";
        await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
            await Node.Vars.SetVarsAsync(request, TestCalls.WithDeadline)
        );
    }

    [Theory]
    [InlineData("planet/earth", "k", "1")]
    [InlineData("group/", "k", "1")]
    [InlineData("", "", "1")]
    [InlineData("", "no spaces", "1")]
    [InlineData("", "k", "")]
    [InlineData("", "k", "{\"open\":")]
    [InlineData("", "k", "text")]
    [InlineData("", "pryvd.unknown", "1")]
    [InlineData("", "pryvd.voters", "4")]
    [InlineData("node/n1", "pryvd.voters", "3")]
    public async Task A_bad_name_or_value_is_refused_secret_or_not(string scope, string key, string json)
    {
        await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
            await Node.Vars.SetVarsAsync(TestCalls.Set(scope, key, json), TestCalls.WithDeadline)
        );
        await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
            await Node.Vars.SetVarsAsync(TestCalls.Set(scope, key, json, secret: true), TestCalls.WithDeadline)
        );
    }

    [Fact]
    public async Task Empty_requests_duplicate_keys_and_negative_versions_are_rejected()
    {
        await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
            await Node.Vars.SetVarsAsync(new SetVarsRequest(), TestCalls.WithDeadline)
        );
        var twice = new SetVarsRequest
        {
            Vars =
            {
                new VarAssignment { Key = "t", Json = "1" },
                new VarAssignment
                {
                    Key = "t",
                    Json = "2",
                    Scope = "cluster",
                },
            },
        };
        await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
            await Node.Vars.SetVarsAsync(twice, TestCalls.WithDeadline)
        );
        await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
            await Node.Vars.SetVarsAsync(TestCalls.Set("", "t", "1", ifVersion: -1), TestCalls.WithDeadline)
        );
    }

    [Fact]
    public async Task A_value_is_accepted_only_up_to_the_size_limit()
    {
        await using var node = await TestNode.InitAsync();
        var before = node.Session.Store.Read().State.Vars;
        await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
            await node.Vars.SetVarsAsync(TestCalls.Set("", "big", Text((1 << 20) + 1)), TestCalls.WithDeadline)
        );
        await TestCalls.AssertRejectedAsync(StatusCode.ResourceExhausted, async () =>
            await node.Vars.SetVarsAsync(TestCalls.Set("", "big", Text(10_000_000)), TestCalls.WithDeadline)
        );
        var many = new SetVarsRequest
        {
            Vars = { Enumerable.Range(0, 5).Select(i => new VarAssignment { Key = "big" + i, Json = Text(1_000_000) }) },
        };
        await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
            await node.Vars.SetVarsAsync(many, TestCalls.WithDeadline)
        );
        Assert.Same(before, node.Session.Store.Read().State.Vars);
        await node.Vars.SetVarsAsync(TestCalls.Set("", "big", Text(1 << 20)), TestCalls.WithDeadline);
        Assert.Equal(
            1 << 20,
            (await node.Vars.GetVarAsync(new GetVarRequest { Key = "big" }, TestCalls.WithDeadline)).Var.Json.Length
        );
        await node.Vars.DeleteVarAsync(new DeleteVarRequest { Key = "big" }, TestCalls.WithDeadline);
    }

    [Fact]
    public async Task History_goes_back_from_the_deletion_to_the_first_version()
    {
        await Node.Vars.SetVarsAsync(TestCalls.Set("component/web", "h", "1"), TestCalls.WithDeadline);
        await Node.Vars.SetVarsAsync(TestCalls.Set("component/web", "h", "2"), TestCalls.WithDeadline);
        await TestCalls.AssertRejectedAsync(StatusCode.FailedPrecondition, async () => await Node.Vars.DeleteVarAsync(
                new DeleteVarRequest
                {
                    Scope = "component/web",
                    Key = "h",
                    IfVersion = 1,
                },
                TestCalls.WithDeadline
            ));
        Assert.Equal(
            [3],
            (
                await Node.Vars.DeleteVarAsync(
                    new DeleteVarRequest
                    {
                        Scope = "component/web",
                        Key = "h",
                        IfVersion = 2,
                    },
                    TestCalls.WithDeadline
                )
            ).Versions
        );

        var history = await Node.Vars.GetVarHistoryAsync(
            new GetVarHistoryRequest { Scope = "component/web", Key = "h" },
            TestCalls.WithDeadline
        );
        Assert.Equal(
            [(3L, true, ""), (2L, false, "2"), (1L, false, "1")],
            history.Versions.Select(v => (v.Var.Version, v.Deleted, v.Var.Json))
        );
        Assert.Equal(0, history.LeftOut);
        await TestCalls.AssertRejectedAsync(StatusCode.NotFound, async () =>
            await Node.Vars.GetVarAsync(new GetVarRequest { Scope = "component/web", Key = "h" }, TestCalls.WithDeadline)
        );
    }

    [Fact]
    public async Task A_history_of_large_values_leaves_the_oldest_out_and_says_so()
    {
        for (var i = 0; i < 6; i++)
        {
            await Node.Vars.SetVarsAsync(TestCalls.Set("component/large", "h", Text(900_000 + i)), TestCalls.WithDeadline);
        }

        var history = await Node.Vars.GetVarHistoryAsync(
            new GetVarHistoryRequest { Scope = "component/large", Key = "h" },
            TestCalls.WithDeadline
        );
        Assert.Equal([6, 5, 4, 3], history.Versions.Select(version => version.Var.Version));
        Assert.Equal(2, history.LeftOut);
    }

    [Fact]
    public async Task A_missing_variable_or_node_is_not_found()
    {
        await TestCalls.AssertRejectedAsync(StatusCode.NotFound, async () =>
            await Node.Vars.GetVarAsync(new GetVarRequest { Key = "nowhere" }, TestCalls.WithDeadline)
        );
        await TestCalls.AssertRejectedAsync(StatusCode.NotFound, async () =>
            await Node.Vars.DeleteVarAsync(new DeleteVarRequest { Key = "nowhere" }, TestCalls.WithDeadline)
        );
        await TestCalls.AssertRejectedAsync(StatusCode.NotFound, async () =>
            await Node.Vars.GetVarHistoryAsync(new GetVarHistoryRequest { Key = "nowhere" }, TestCalls.WithDeadline)
        );
        await TestCalls.AssertRejectedAsync(StatusCode.NotFound, async () =>
            await Node.Vars.ResolveVarsAsync(new ResolveVarsRequest { Node = "nowhere" }, TestCalls.WithDeadline)
        );
    }

    [Fact]
    public async Task Pages_hold_each_variable_once_and_stay_within_a_message()
    {
        for (var i = 0; i < 7; i++)
        {
            await Node.Vars.SetVarsAsync(
                TestCalls.Set("group/pages", $"p{i}", Text(i < 2 ? 10 : 900_000)),
                TestCalls.WithDeadline
            );
        }

        var keys = new List<string>();
        var request = new ListVarsRequest { Scope = "group/pages", Prefix = "p" };
        var pages = 0;
        do
        {
            var page = await Node.Vars.ListVarsAsync(request, TestCalls.WithDeadline);
            keys.AddRange(page.Vars.Select(item => item.Key));
            request.PageToken = page.NextPageToken;
            pages++;
        } while (request.PageToken.Length > 0);

        Assert.Equal(Enumerable.Range(0, 7).Select(i => $"p{i}"), keys);
        Assert.Equal(2, pages);
        var cut = await Node.Vars.ListVarsAsync(
            new ListVarsRequest { Scope = "group/pages", MostCharacters = 20 },
            TestCalls.WithDeadline
        );
        Assert.Equal((7, "", 20), (cut.Vars.Count, cut.NextPageToken, cut.Vars.Max(item => item.Json.Length)));
        Assert.Equal(["p2", "p3", "p4", "p5", "p6"], cut.Vars.Where(item => item.Cut).Select(item => item.Key));
        Assert.Equal(
            ["p0"],
            (
                await Node.Vars.ListVarsAsync(new ListVarsRequest { Scope = "group/pages", PageSize = 1 }, TestCalls.WithDeadline)
            ).Vars.Select(v => v.Key)
        );
    }

    [Theory]
    [InlineData("cluster", "", -1)]
    [InlineData("cluster", "", 10_001)]
    [InlineData("cluster", "not a token", 0)]
    [InlineData("planet/earth", "", 0)]
    public async Task An_invalid_page_request_is_rejected(string scope, string token, int size) =>
        await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () => await Node.Vars.ListVarsAsync(
                new ListVarsRequest
                {
                    Scope = scope,
                    PageToken = token,
                    PageSize = size,
                },
                TestCalls.WithDeadline
            ));

    [Fact]
    public async Task Resolving_shows_the_effective_value_and_the_values_it_overrides()
    {
        foreach (var scope in new[] { "cluster", "node/n1", "component/api" })
        {
            await Node.Vars.SetVarsAsync(TestCalls.Set(scope, "resolved", $"\"{scope}\""), TestCalls.WithDeadline);
        }

        var reply = await Node.Vars.ResolveVarsAsync(
            new ResolveVarsRequest { Node = "n1", Component = "api" },
            TestCalls.WithDeadline
        );
        var one = reply.Vars.Single(item => item.Var.Key == "resolved");
        Assert.Equal("component/api", one.Var.Scope);
        Assert.Equal(["node/n1", "cluster"], one.Hidden.Select(item => item.Scope));

        var byId = await Node.Vars.ResolveVarsAsync(
            new ResolveVarsRequest { Node = Node.Session.NodeId },
            TestCalls.WithDeadline
        );
        Assert.Equal("node/n1", byId.Vars.Single(item => item.Var.Key == "resolved").Var.Scope);
        await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
            await Node.Vars.ResolveVarsAsync(new ResolveVarsRequest(), TestCalls.WithDeadline)
        );
    }

    /// <summary>Returns a JSON string of the given length in bytes.</summary>
    private static string Text(int bytes) => $"\"{new string('x', bytes - 2)}\"";
}

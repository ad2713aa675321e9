using Grpc.Core;
using Pryv.V1;
using Pryvd.Api;
using Pryvd.Model;
using Pryvd.Rpc;

namespace Pryvd.Tests.Api;

/// <summary>
/// Invariant 10: watches are bounded, and a client that is disconnected gets the position to resume from. Each test has its own
/// cluster.
/// </summary>
public sealed class WatchTests
{
    private static readonly WatchLimits Short = new(3, TimeSpan.FromSeconds(2));

    [Fact]
    [Trait("Length", "Slow")]
    public async Task A_slow_reader_is_disconnected_with_its_position_and_does_not_affect_others()
    {
        const int count = 2_000;
        await using var node = await TestNode.InitAsync(Short);
        using var own = node.NewChannel();
        using var slow = new Events.EventsClient(own).WatchEvents(
            new WatchEventsRequest { Since = "0:0:0", Subject = "var/cluster/k" },
            TestCalls.WithDeadline
        );
        await slow.ResponseHeadersAsync.WaitAsync(Within.DefaultTimeout);
        using var quick = node.Events.WatchEvents(
            new WatchEventsRequest { Since = "0:0:0", Subject = "var/cluster/k" },
            TestCalls.WithDeadline
        );
        var quickly = quick.NextAsync(count);
        await WriteAsync(node, count);

        var all = await quickly;
        Assert.Equal(Enumerable.Range(0, count).Select(i => $"var/cluster/k{i:D4}"), all.Select(item => item.Subject));
        await Within.UntilAsync(() =>
            node.Log.Lines.Any(line => line.Contains("the client read nothing", StringComparison.Ordinal))
        );
        var read = new List<Pryv.V1.Event>();
        var end = await TestCalls.AssertRejectedAsync(StatusCode.ResourceExhausted, async () => await ReadAsync(slow, read));
        var resume = end.Trailers.GetValue(TimeoutStreamWriter<Pryv.V1.Event>.ResumeTrailer)!;
        Assert.InRange(read.Count, 1, count - 1);
        Assert.Equal(read[^1].Position, resume);
        Assert.Contains(resume, end.Status.Detail, StringComparison.Ordinal);

        using var again = node.Events.WatchEvents(
            new WatchEventsRequest { Since = resume, Subject = "var/cluster/k" },
            TestCalls.WithDeadline
        );
        read.AddRange(await again.NextAsync(count - read.Count));
        Assert.Equal(all, read);
    }

    [Fact]
    public async Task A_position_whose_events_were_pruned_is_rejected_with_the_oldest_retained_position()
    {
        await using var node = await TestNode.InitAsync();
        await FirstReport.WaitAsync(node.Session);
        await node.Vars.SetVarsAsync(TestCalls.Set("", "pryvd.events.max_count", "10"), TestCalls.WithDeadline);
        for (var i = 0; i < 40; i++)
        {
            await node.Vars.SetVarsAsync(TestCalls.Set("", "k", $"{i}"), TestCalls.WithDeadline);
        }

        var oldest = node.Session.Store.Read().OldestEvent()!.ToString()!;

        foreach (
            var watch in new Func<Task>[]
            {
                () =>
                    EventServiceTests.EndAsync(
                        node.Events.WatchEvents(new WatchEventsRequest { Since = "0:0:0" }, TestCalls.WithDeadline)
                    ),
                () =>
                    EventServiceTests.EndAsync(
                        node.Vars.WatchVars(new WatchVarsRequest { Since = "1:3:1" }, TestCalls.WithDeadline)
                    ),
                () =>
                    EventServiceTests.EndAsync(
                        node.Nodes.WatchNodes(new WatchNodesRequest { Since = "1:3:1" }, TestCalls.WithDeadline)
                    ),
                async () => await node.Events.ListEventsAsync(new ListEventsRequest { Since = "0:0:0" }, TestCalls.WithDeadline),
            }
        )
        {
            Assert.Contains(
                oldest,
                (await TestCalls.AssertRejectedAsync(StatusCode.OutOfRange, watch)).Status.Detail,
                StringComparison.Ordinal
            );
        }
    }

    [Fact]
    public async Task More_watches_than_the_bound_are_refused_until_one_ends()
    {
        await using var node = await TestNode.InitAsync(Short);
        var open = Enumerable
            .Range(0, Short.MaxConcurrent)
            .Select(_ => node.Events.WatchEvents(new WatchEventsRequest(), TestCalls.WithDeadline))
            .ToList();
        await Task.WhenAll(open.Select(watch => watch.ResponseHeadersAsync)).WaitAsync(Within.DefaultTimeout);
        await TestCalls.AssertRejectedAsync(StatusCode.ResourceExhausted, () =>
            EventServiceTests.EndAsync(node.Nodes.WatchNodes(new WatchNodesRequest(), TestCalls.WithDeadline))
        );

        open[0].Dispose();
        await UntilServedAsync(node);
        open.ForEach(watch => watch.Dispose());
    }

    [Fact]
    public async Task Watches_end_with_the_session_and_say_so()
    {
        await using var node = await TestNode.InitAsync();
        using var watch = node.Events.WatchEvents(new WatchEventsRequest(), TestCalls.WithDeadline);
        await watch.ResponseHeadersAsync.WaitAsync(Within.DefaultTimeout);
        await node.Host.RetireAsync(node.Session, "tried by a test");
        await TestCalls.AssertRejectedAsync(StatusCode.Unavailable, () => EventServiceTests.EndAsync(watch));
        await TestCalls.AssertRejectedAsync(StatusCode.FailedPrecondition, () =>
            EventServiceTests.EndAsync(node.Events.WatchEvents(new WatchEventsRequest(), TestCalls.WithDeadline))
        );
    }

    [Fact]
    public async Task A_node_in_no_cluster_says_so()
    {
        await using var node = await TestNode.StartAsync("alone");
        foreach (
            var call in new Func<Task>[]
            {
                async () => await node.Vars.SetVarsAsync(TestCalls.Set("", "k", "1"), TestCalls.WithDeadline),
                async () =>
                    await node.Vars.GetVarAsync(
                        new GetVarRequest
                        {
                            Key = "k",
                            Mode = new ReadMode { Stale = true },
                        },
                        TestCalls.WithDeadline
                    ),
                async () => await node.Nodes.ListNodesAsync(new ListNodesRequest(), TestCalls.WithDeadline),
                async () => await node.Tokens.CreateTokenAsync(new CreateTokenRequest(), TestCalls.WithDeadline),
                () => EventServiceTests.EndAsync(node.Events.WatchEvents(new WatchEventsRequest(), TestCalls.WithDeadline)),
                () => EventServiceTests.EndAsync(node.Snapshots.SaveSnapshot(new SaveSnapshotRequest(), TestCalls.WithDeadline)),
            }
        )
        {
            Assert.Contains(
                "pryvd init",
                (await TestCalls.AssertRejectedAsync(StatusCode.FailedPrecondition, call)).Status.Detail,
                StringComparison.Ordinal
            );
        }
    }

    [Fact]
    public async Task A_variable_watch_sends_all_variables_and_then_each_change()
    {
        await using var node = await TestNode.InitAsync();
        await node.Vars.SetVarsAsync(
            new SetVarsRequest
            {
                Vars =
                {
                    new VarAssignment { Key = "a/x", Json = "1" },
                    new VarAssignment
                    {
                        Key = "a/y",
                        Json = "2",
                        Scope = "group/g",
                    },
                    new VarAssignment { Key = "b", Json = "3" },
                },
            },
            TestCalls.WithDeadline
        );
        using var watch = node.Vars.WatchVars(new WatchVarsRequest { Prefix = "a" }, TestCalls.WithDeadline);
        var first = await watch.NextAsync(2);
        Assert.Equal([("cluster", "a/x"), ("group/g", "a/y")], first.Select(change => (change.Var.Scope, change.Var.Key)));
        Assert.Empty(first[0].Position);

        await node.Vars.SetVarsAsync(TestCalls.Set("", "b", "4"), TestCalls.WithDeadline);
        await node.Vars.SetVarsAsync(TestCalls.Set("", "a/x", "5"), TestCalls.WithDeadline);
        await node.Vars.DeleteVarAsync(new DeleteVarRequest { Scope = "group/g", Key = "a/y" }, TestCalls.WithDeadline);
        var next = await watch.NextAsync(2);
        Assert.Equal(
            [("a/x", "5", false), ("a/y", "", true)],
            next.Select(change => (change.Var.Key, change.Var.Json, change.Deleted))
        );

        using var resumed = node.Vars.WatchVars(
            new WatchVarsRequest { Prefix = "a", Since = first[1].Position },
            TestCalls.WithDeadline
        );
        Assert.Equal(next, await resumed.NextAsync(2));
        using var scoped = node.Vars.WatchVars(
            new WatchVarsRequest
            {
                Scope = "cluster",
                Prefix = "a",
                Since = next[0].Position,
            },
            TestCalls.WithDeadline
        );
        await node.Vars.SetVarsAsync(TestCalls.Set("", "a/z", "6"), TestCalls.WithDeadline);
        Assert.Equal("a/z", (await scoped.NextAsync(1))[0].Var.Key);
    }

    [Fact]
    public async Task Variable_watches_under_concurrent_writes_converge_on_the_stored_state()
    {
        await using var node = await TestNode.InitAsync();
        using var watch = node.Vars.WatchVars(new WatchVarsRequest { Scope = "group/busy" }, TestCalls.WithDeadline);
        await watch.ResponseHeadersAsync.WaitAsync(Within.DefaultTimeout);
        await Task.WhenAll(
            Enumerable
                .Range(0, 6)
                .Select(async writer =>
                {
                    for (var i = 1; i <= 30; i++)
                    {
                        await node.Vars.SetVarsAsync(
                            TestCalls.Set("group/busy", $"k{(writer + i) % 4}", $"{i}"),
                            TestCalls.WithDeadline
                        );
                    }
                })
        );

        var expected = node
            .Session.Store.Read()
            .State.Vars.InScope(VarScope.ForGroup("busy"))
            .ToDictionary(item => item.Name.Key, item => item.Version);
        var versions = new Dictionary<string, long>();
        while (expected.Any(item => versions.GetValueOrDefault(item.Key) < item.Value))
        {
            var change = (await watch.NextAsync(1))[0];
            Assert.True(versions.GetValueOrDefault(change.Var.Key) < change.Var.Version, "a version was repeated or went back");
            versions[change.Var.Key] = change.Var.Version;
        }

        Assert.Equal(expected, versions);
    }

    private static async Task WriteAsync(TestNode node, int count)
    {
        var value = $"\"{new string('x', 4_000)}\"";
        foreach (var keys in Enumerable.Range(0, count).Chunk(100))
        {
            var request = new SetVarsRequest
            {
                Vars = { keys.Select(i => new VarAssignment { Key = $"k{i:D4}", Json = value }) },
            };
            await node.Vars.SetVarsAsync(request, TestCalls.WithDeadline);
        }
    }

    private static async Task ReadAsync(AsyncServerStreamingCall<Pryv.V1.Event> call, List<Pryv.V1.Event> into)
    {
        while (await call.ResponseStream.MoveNext(CancellationToken.None).WaitAsync(Within.DefaultTimeout))
        {
            into.Add(call.ResponseStream.Current);
        }
    }

    private static async Task UntilServedAsync(TestNode node)
    {
        using var deadline = new CancellationTokenSource(Within.DefaultTimeout);
        while (true)
        {
            using var watch = node.Nodes.WatchNodes(new WatchNodesRequest(), TestCalls.WithDeadline);
            try
            {
                Assert.True(await watch.ResponseStream.MoveNext(deadline.Token));
                return;
            }
            catch (RpcException refused)
                when (refused.StatusCode == StatusCode.ResourceExhausted && !deadline.IsCancellationRequested)
            {
                // The server has not yet noticed that the other watch was closed.
                await Task.Yield();
            }
        }
    }
}

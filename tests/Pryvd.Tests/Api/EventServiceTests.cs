using Grpc.Core;
using Pryv.V1;

namespace Pryvd.Tests.Api;

/// <summary>Requirement O6: events can be followed from any position, without gaps or repeats.</summary>
public sealed class EventServiceTests(OneNode cluster) : IClassFixture<OneNode>
{
    private const string StartPosition = "0:0:0";

    private TestNode Node => cluster.Node;

    [Fact]
    public async Task An_event_says_what_changed_when_by_whom_and_why()
    {
        await Node.Vars.SetVarsAsync(TestCalls.Set("", "e.one", "1"), TestCalls.WithDeadline);
        var write = await Node.Vars.SetVarsAsync(TestCalls.Set("", "e.one", "2"), TestCalls.WithDeadline);
        var list = await Node.Events.ListEventsAsync(
            new ListEventsRequest { Subject = "var/cluster/e.one" },
            TestCalls.WithDeadline
        );

        Assert.Equal(2, list.Events.Count);
        var last = list.Events[1];
        Assert.Equal((write.Index, "var.set", "1", "2", "var set"), (last.Index, last.Kind, last.Old, last.New, last.Cause));
        Assert.Equal($"{Pryvd.Hosting.Libc.EffectiveUser()}@n1", last.Actor);
        Assert.Equal($"1:{write.Index}:1", last.Position);
    }

    [Fact]
    public async Task Lists_resume_from_a_position_and_default_to_the_newest_events()
    {
        for (var i = 0; i < 5; i++)
        {
            await Node.Vars.SetVarsAsync(TestCalls.Set("", "e.list", $"{i}"), TestCalls.WithDeadline);
        }

        const string subject = "var/cluster/e.list";
        var newest = await Node.Events.ListEventsAsync(
            new ListEventsRequest { Subject = subject, Limit = 2 },
            TestCalls.WithDeadline
        );
        Assert.Equal(["3", "4"], newest.Events.Select(item => item.New));
        var oldest = await Node.Events.ListEventsAsync(
            new ListEventsRequest
            {
                Subject = subject,
                Limit = 2,
                Since = StartPosition,
            },
            TestCalls.WithDeadline
        );
        Assert.Equal(["0", "1"], oldest.Events.Select(item => item.New));
        var next = await Node.Events.ListEventsAsync(
            new ListEventsRequest { Subject = subject, Since = oldest.Events[1].Position },
            TestCalls.WithDeadline
        );
        Assert.Equal(["2", "3", "4"], next.Events.Select(item => item.New));
    }

    [Theory]
    [InlineData("yesterday", 0)]
    [InlineData("1:2", 0)]
    [InlineData("1:-2:3", 0)]
    [InlineData("", -1)]
    [InlineData("", 1_001)]
    public async Task A_malformed_position_or_limit_is_refused(string since, int limit)
    {
        await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
            await Node.Events.ListEventsAsync(new ListEventsRequest { Since = since, Limit = limit }, TestCalls.WithDeadline)
        );
        if (since.Length > 0)
        {
            await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, () =>
                EndAsync(Node.Events.WatchEvents(new WatchEventsRequest { Since = since }, TestCalls.WithDeadline))
            );
            await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, () =>
                EndAsync(Node.Vars.WatchVars(new WatchVarsRequest { Since = since }, TestCalls.WithDeadline))
            );
        }
    }

    [Fact]
    public async Task A_watch_from_now_on_sees_what_comes_after_it_began_and_nothing_before()
    {
        await Node.Vars.SetVarsAsync(TestCalls.Set("", "e.now", "1"), TestCalls.WithDeadline);
        using var watch = Node.Events.WatchEvents(
            new WatchEventsRequest { Subject = "var/cluster/e.now" },
            TestCalls.WithDeadline
        );
        await watch.ResponseHeadersAsync.WaitAsync(Within.DefaultTimeout);
        await Node.Vars.SetVarsAsync(TestCalls.Set("", "e.now", "2"), TestCalls.WithDeadline);
        Assert.Equal("2", (await watch.NextAsync(1))[0].New);
    }

    [Fact]
    public async Task Watches_under_concurrent_writes_see_every_event_once_and_in_order()
    {
        const int writers = 8;
        const int each = 40;
        var start = Node.Session.Store.Read().Now.ToString();
        var request = new WatchEventsRequest { Subject = "var/group/busy/", Since = start };
        var watches = Enumerable.Range(0, 4).Select(_ => Node.Events.WatchEvents(request, TestCalls.WithDeadline)).ToList();
        var received = watches.Select(watch => watch.NextAsync(writers * each)).ToList();
        var writing = Enumerable
            .Range(0, writers)
            .Select(async writer =>
            {
                for (var i = 0; i < each; i++)
                {
                    await Node.Vars.SetVarsAsync(TestCalls.Set("group/busy", $"w{writer}", $"{i}"), TestCalls.WithDeadline);
                }
            });
        await Task.WhenAll(writing);

        var listed = await Node.Events.ListEventsAsync(
            new ListEventsRequest
            {
                Subject = request.Subject,
                Since = start,
                Limit = 1_000,
            },
            TestCalls.WithDeadline
        );
        Assert.Equal(writers * each, listed.Events.Count);
        foreach (var events in await Task.WhenAll(received))
        {
            Assert.Equal(listed.Events, events);
        }

        watches.ForEach(watch => watch.Dispose());
    }

    [Fact]
    public async Task A_watch_resumed_from_any_position_has_no_gap_and_no_repeat()
    {
        var several = new SetVarsRequest
        {
            Scope = "group/resume",
            Vars = { Enumerable.Range(0, 5).Select(i => new VarAssignment { Key = $"k{i}", Json = "1" }) },
        };
        for (var i = 0; i < 3; i++)
        {
            await Node.Vars.SetVarsAsync(several, TestCalls.WithDeadline);
        }

        var all = (
            await Node.Events.ListEventsAsync(
                new ListEventsRequest { Subject = "var/group/resume/", Since = StartPosition },
                TestCalls.WithDeadline
            )
        ).Events;
        Assert.Equal(15, all.Count);
        for (var from = 0; from < all.Count - 1; from++)
        {
            using var watch = Node.Events.WatchEvents(
                new WatchEventsRequest { Subject = "var/group/resume/", Since = all[from].Position },
                TestCalls.WithDeadline
            );
            Assert.Equal(all.Skip(from + 1), await watch.NextAsync(all.Count - from - 1));
        }
    }

    [Fact]
    public async Task A_position_that_the_cluster_has_not_reached_is_refused()
    {
        var since = $"1:{Node.Session.Store.Applied.Value + 1_000}:1";
        await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, () =>
            EndAsync(Node.Events.WatchEvents(new WatchEventsRequest { Since = since }, TestCalls.WithDeadline))
        );
        await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
            await Node.Events.ListEventsAsync(new ListEventsRequest { Since = since }, TestCalls.WithDeadline)
        );
    }

    [Fact]
    public async Task A_list_of_large_events_is_truncated_to_the_message_size_at_either_end()
    {
        for (var i = 0; i < 800; i += 100)
        {
            var set = new SetVarsRequest
            {
                Scope = "group/wide",
                Vars =
                {
                    Enumerable
                        .Range(i, 100)
                        .Select(k => new VarAssignment { Key = $"k{k:D3}", Json = $"\"{new string('x', 4_000)}\"" }),
                },
            };
            await Node.Vars.SetVarsAsync(set, TestCalls.WithDeadline);
            await Node.Vars.SetVarsAsync(set, TestCalls.WithDeadline);
        }

        var request = new ListEventsRequest { Subject = "var/group/wide/", Limit = 1_000 };
        var newest = await Node.Events.ListEventsAsync(request, TestCalls.WithDeadline);
        Assert.InRange(newest.Events.Count, 300, 999);
        Assert.Equal("var/group/wide/k799", newest.Events[^1].Subject);
        request.Since = StartPosition;
        var oldest = await Node.Events.ListEventsAsync(request, TestCalls.WithDeadline);
        Assert.InRange(oldest.Events.Count, 300, 999);
        Assert.Equal("var/group/wide/k000", oldest.Events[0].Subject);
    }

    internal static async Task EndAsync<T>(AsyncServerStreamingCall<T> call)
    {
        using (call)
        {
            while (await call.ResponseStream.MoveNext(CancellationToken.None).WaitAsync(Within.DefaultTimeout)) { }
        }
    }
}

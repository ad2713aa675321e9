using Grpc.Core;
using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Rpc;
using Pryvd.Tests.Commands;
using RaiseClusterVersion = Pryv.Internal.V1.RaiseClusterVersion;

namespace Pryvd.Tests.Api;

/// <summary>S2, T1: users over the local socket.</summary>
public sealed class UserServiceTests(OneNode cluster) : IClassFixture<OneNode>
{
    private TestNode Node => cluster.Node;

    private Users.UsersClient Users => new(Node.Channel);

    [Fact]
    public async Task Users_are_added_found_listed_in_pages_and_removed()
    {
        await ApplyAsync("mail", 2);
        var added = await Users.AddUsersAsync(
            Add("mail", "Zoë=mail/0", "zara=mail/1", "zeno=mail/0", "yan=mail/0"),
            TestCalls.WithDeadline
        );
        Assert.Equal(["mail/0", "mail/1", "mail/0", "mail/0"], added.Users.Select(user => user.Instance));

        var home = Assert.Single(
            (await Users.GetUserAsync(new GetUserRequest { Name = "ZOE\u0308" }, TestCalls.WithDeadline)).Homes
        );
        Assert.Equal(("zoë", "mail/0", false), (home.User.Name, home.User.Instance, home.Healthy));

        var request = new ListUsersRequest
        {
            Instance = "mail/0",
            Prefix = "z",
            PageSize = 1,
        };
        var first = await Users.ListUsersAsync(request, TestCalls.WithDeadline);
        request.PageToken = first.NextPageToken;
        var second = await Users.ListUsersAsync(request, TestCalls.WithDeadline);
        Assert.Equal(["zeno", "zoë"], first.Users.Concat(second.Users).Select(user => user.Name));
        Assert.Equal(("", 3L), (second.NextPageToken, first.Counts.Single().Users));

        await Users.RemoveUsersAsync(new RemoveUsersRequest { Component = "mail", Names = { "zoë" } }, TestCalls.WithDeadline);
        await TestCalls.AssertRejectedAsync(StatusCode.NotFound, async () =>
            await Users.GetUserAsync(new GetUserRequest { Name = "zoë", Component = "mail" }, TestCalls.WithDeadline)
        );
    }

    [Fact]
    public async Task Adding_again_changes_nothing()
    {
        await ApplyAsync("again", 2);
        var request = Add("again", "ana=again/1");
        request.RequestId = RequestIds.New(Node.Session.Store.Applied).ToString();
        Assert.Equal(
            await Users.AddUsersAsync(request, TestCalls.WithDeadline),
            await Users.AddUsersAsync(request, TestCalls.WithDeadline)
        );
        var rejection = await TestCalls.AssertRejectedAsync(StatusCode.FailedPrecondition, async () =>
            await Users.AddUsersAsync(Add("again", "ana=again/0"), TestCalls.WithDeadline)
        );
        Assert.Contains("again/1", rejection.Status.Detail, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a b=bad/0", StatusCode.InvalidArgument)]
    [InlineData("ana=elsewhere/0", StatusCode.InvalidArgument)]
    [InlineData("ana=bad", StatusCode.InvalidArgument)]
    [InlineData("ana=bad/7", StatusCode.NotFound)]
    [InlineData("ana", StatusCode.FailedPrecondition)]
    public async Task An_invalid_user_is_rejected(string user, StatusCode expected)
    {
        await ApplyAsync("bad", 1);
        await TestCalls.AssertRejectedAsync(expected, async () =>
            await Users.AddUsersAsync(Add("bad", user), TestCalls.WithDeadline)
        );
    }

    /// <summary>S9: without the rejection, the new user ana would be deleted together with the removed one.</summary>
    [Fact]
    public async Task A_stopped_instance_does_not_accept_a_user_whose_name_it_is_about_to_delete()
    {
        await Node.Session.ProposeAsync(
            Make.Envelope(envelope => envelope.RaiseClusterVersion = new RaiseClusterVersion { Version = CommandVersions.Known })
        );
        await ApplyAsync("left", 2, "hooks: { delete: [/bin/x] }");
        await Users.AddUsersAsync(Add("left", "ana=left/0", "ben=left/0"), TestCalls.WithDeadline);
        await Users.RemoveUsersAsync(new RemoveUsersRequest { Component = "left", Names = { "ana" } }, TestCalls.WithDeadline);

        var rejection = await TestCalls.AssertRejectedAsync(StatusCode.FailedPrecondition, async () =>
            await Users.AddUsersAsync(Add("left", "cleo=left/0", "ana=left/0"), TestCalls.WithDeadline)
        );
        Assert.Contains(
            "left/0 is not running and may still have data of the removed user ana",
            rejection.Status.Detail,
            StringComparison.Ordinal
        );
        var added = await Users.AddUsersAsync(Add("left", "cleo=left/0", "ana=left/1"), TestCalls.WithDeadline);
        Assert.Equal(["left/0", "left/1"], added.Users.Select(user => user.Instance));
    }

    [Fact]
    public async Task A_watch_gives_the_users_and_then_each_change()
    {
        await ApplyAsync("seen", 1);
        await Users.AddUsersAsync(Add("seen", "a=seen/0", "b=seen/0"), TestCalls.WithDeadline);
        using var watch = Users.WatchUsers(new WatchUsersRequest { Component = "seen" }, TestCalls.WithDeadline);
        var now = await watch.NextAsync(3);
        Assert.Equal(["a", "b", ""], now.Select(change => change.User?.Name ?? ""));

        await Users.RemoveUsersAsync(new RemoveUsersRequest { Component = "seen", Names = { "a" } }, TestCalls.WithDeadline);
        await Users.AddUsersAsync(Add("seen", "c=seen/0"), TestCalls.WithDeadline);
        var changes = await watch.NextAsync(2);
        Assert.Equal([("a", true), ("c", false)], changes.Select(change => (change.User.Name, change.Removed)));

        using var later = Users.WatchUsers(
            new WatchUsersRequest { Component = "seen", Since = now[2].Position },
            TestCalls.WithDeadline
        );
        Assert.Equal(changes, await later.NextAsync(2));
    }

    private async Task ApplyAsync(string name, int count, string more = "") =>
        await new Components.ComponentsClient(Node.Channel).ApplyComponentsAsync(
            new ApplyComponentsRequest
            {
                Files =
                {
                    new ComponentFile
                    {
                        Name = "test.yaml",
                        Yaml = $"component: {name}\ncommand: [/bin/x]\ncount: {count}\n{more}\n",
                    },
                },
            },
            TestCalls.WithDeadline
        );

    private static AddUsersRequest Add(string component, params string[] users) =>
        new()
        {
            Component = component,
            Users =
            {
                users
                    .Select(user => user.Split('='))
                    .Select(fields => new NewUser { Name = fields[0], Instance = fields.ElementAtOrDefault(1) ?? "" }),
            },
        };
}

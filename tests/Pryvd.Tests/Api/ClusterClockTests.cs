using Pryv.V1;
using Pryvd.Sessions;

namespace Pryvd.Tests.Api;

/// <summary>Tests invariant 12 on a node whose clock is changed while it runs.</summary>
public sealed class ClusterClockTests
{
    [Theory]
    [InlineData(400)]
    [InlineData(-3650)]
    [Trait("Length", "Slow")]
    public async Task Events_and_tokens_outlive_a_clock_that_is_wrong_for_a_while(int days)
    {
        await using var node = await TestNode.InitAsync();
        var before = await node.Tokens.CreateTokenAsync(new CreateTokenRequest { TtlSeconds = 3_600 });
        var first = (await EventsAsync(node))[0];

        node.Clock.Ahead = TimeSpan.FromDays(days);
        await Within.UntilAsync(() => node.Session.Time.IsSkewed);
        var meanwhile = await node.Tokens.CreateTokenAsync(new CreateTokenRequest { TtlSeconds = 3_600 });
        await node.Vars.SetVarsAsync(TestCalls.Set("", "meanwhile", "1"));
        await AllUsableAsync(node, before.Id, meanwhile.Id);

        node.Clock.Ahead = TimeSpan.Zero;
        await Within.UntilAsync(() => !node.Session.Time.IsSkewed);
        await node.Vars.SetVarsAsync(TestCalls.Set("", "after", "1"));

        await AllUsableAsync(node, before.Id, meanwhile.Id);
        var events = await EventsAsync(node);
        Assert.Equal(first, events[0]);
        Assert.All(events, item => Assert.InRange(item.TimeMs - DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), -60_000, 60_000));
    }

    [Fact]
    public void A_late_reply_sets_the_time_back_but_not_its_upper_bound()
    {
        var (leader, follower) = (new ClusterClock(TimeProvider.System, 0), new ClusterClock(TimeProvider.System, 0));
        var (nowMs, delay) = (leader.NowMs, TimeSpan.FromHours(1));

        follower.SetFromLeader(nowMs - (long)delay.TotalMilliseconds, delay);

        Assert.True(follower.NowMs < nowMs);
        Assert.True(follower.MaxNowMs >= nowMs);
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task Time_that_was_ahead_for_long_is_set_back_once_the_clocks_have_been_right_for_an_hour()
    {
        await using var node = await TestNode.InitAsync();
        await HoldOffsetForAnHourAsync(node, TimeSpan.FromDays(400));
        await Within.UntilAsync(() => AheadOf(node) > TimeSpan.FromDays(399));
        var token = await node.Tokens.CreateTokenAsync(new CreateTokenRequest());

        await HoldOffsetForAnHourAsync(node, TimeSpan.Zero);
        await Within.UntilAsync(() => AheadOf(node) < TimeSpan.FromDays(1));
        await node.Vars.SetVarsAsync(TestCalls.Set("", "after", "1"));
        Assert.True(AheadOf(node) < TimeSpan.FromDays(1));
        await AllUsableAsync(node, token.Id);
    }

    /// <summary>Sets the clock to the given offset and simulates an hour passing with it.</summary>
    private static async Task HoldOffsetForAnHourAsync(TestNode node, TimeSpan offset)
    {
        node.Clock.Ahead = node.Clock.Passed + offset;
        await Within.UntilAsync(() => node.Session.Time.IsSkewed);
        node.Clock.Passed += TimeSpan.FromHours(1);
        node.Clock.Ahead += TimeSpan.FromHours(1);
    }

    private static TimeSpan AheadOf(TestNode node) => node.Session.Time.Now - DateTimeOffset.UtcNow;

    private static async Task AllUsableAsync(TestNode node, params string[] tokens)
    {
        var listed = (await node.Tokens.ListTokensAsync(new ListTokensRequest())).Tokens;
        Assert.All(tokens, id => Assert.Equal("usable", listed.Single(token => token.Id == id).State));
    }

    private static async Task<List<Event>> EventsAsync(TestNode node) =>
        [.. (await node.Events.ListEventsAsync(new ListEventsRequest { Limit = 1_000 })).Events.OrderBy(item => item.Index)];
}

using Pryvd.Peers;
using Pryvd.Tests.Api;

namespace Pryvd.Tests.Peers;

/// <summary>V4: the log warns about peers that stay unreachable, but not about every restart.</summary>
public sealed class PeerNoticesTests
{
    private static readonly PeerNotice Away = new("connection refused", Refused: false, Denied: false);

    [Fact]
    public void A_peer_that_restarts_is_no_news_and_one_that_stays_away_is_one_once()
    {
        var (clock, notices) = (new ShiftedClock(), new PeerNotices());
        Assert.False(notices.Put("n2", Away, clock));
        clock.Passed += PeerNotices.Restart / 2;
        Assert.False(notices.Put("n2", Away, clock));
        clock.Passed += PeerNotices.Restart / 2;
        Assert.True(notices.Put("n2", Away, clock));
        Assert.False(notices.Put("n2", Away, clock));
    }

    [Fact]
    public void Two_restarts_with_silence_between_them_are_not_one_absence()
    {
        var (clock, notices) = (new ShiftedClock(), new PeerNotices());
        Assert.False(notices.Put("n2", Away, clock));
        clock.Passed += TimeSpan.FromDays(2);
        Assert.False(notices.Put("n2", Away, clock));
    }

    [Fact]
    public void A_refusal_is_told_at_once() =>
        Assert.True(new PeerNotices().Put("n2", new PeerNotice("it was removed", Refused: true, Denied: true), new ShiftedClock()));
}

using Pryvd.Peers;

namespace Pryvd.Tests.Peers;

/// <summary>V4: the log warns about peers that stay unreachable, but not about every restart.</summary>
public sealed class PeerNoticesTests
{
    private static readonly PeerNotice Unreachable = new("connection refused", Refused: false, Denied: false);

    [Fact]
    public void A_restart_is_not_reported_and_a_lasting_outage_is_reported_once()
    {
        var (clock, notices) = (new FakeTimeProvider(), new PeerNotices());
        Assert.False(notices.Record("n2", Unreachable, clock));
        clock.Advance(PeerNotices.RestartGrace / 2);
        Assert.False(notices.Record("n2", Unreachable, clock));
        clock.Advance(PeerNotices.RestartGrace / 2);
        Assert.True(notices.Record("n2", Unreachable, clock));
        Assert.False(notices.Record("n2", Unreachable, clock));
    }

    [Fact]
    public void Two_restarts_far_apart_do_not_count_as_one_outage()
    {
        var (clock, notices) = (new FakeTimeProvider(), new PeerNotices());
        Assert.False(notices.Record("n2", Unreachable, clock));
        clock.Advance(TimeSpan.FromDays(2));
        Assert.False(notices.Record("n2", Unreachable, clock));
    }

    [Fact]
    public void A_rejection_by_a_peer_that_is_no_longer_contacted_expires()
    {
        var (clock, notices) = (new FakeTimeProvider(), new PeerNotices());
        notices.Record("n2", new PeerNotice("it is an observer", Refused: true, Denied: false), clock);
        Assert.Single(notices.Rejections(clock));
        clock.Advance(PeerNotices.RejectionLifetime);
        Assert.Empty(notices.Rejections(clock));
    }

    [Fact]
    public void A_rejection_is_reported_immediately() =>
        Assert.True(
            new PeerNotices().Record("n2", new PeerNotice("it was removed", Refused: true, Denied: true), new FakeTimeProvider())
        );
}

using Pryvd.Health;

namespace Pryvd.Tests.Health;

/// <summary>Invariant 12: a wrong clock has no lasting effect once it is corrected.</summary>
public sealed class ClusterTimeTests
{
    private const long Day = 24 * Hour;
    private const long Hour = 3_600_000;
    private const long Start = 1_800_000_000_000;

    private ClusterTime _time = new(Start, TimeSpan.Zero);
    private long _passed;
    private long _appliedMs;

    [Fact]
    public void Clocks_are_followed()
    {
        Assert.Equal(Start + 1_000, After(1_000));
        Assert.Equal(Start + 7_000, After(1_000, 5_000));
    }

    [Fact]
    public void Clocks_that_are_far_ahead_for_a_while_are_not_followed()
    {
        for (var minute = 1; minute < 60; minute++)
        {
            Assert.Equal(Start + (minute * 60_000), After(60_000, 400 * Day));
        }

        Assert.Equal(Start + Hour, After(60_000));
        Assert.Equal(Start + Hour + 60_000, After(60_000, 400 * Day));
    }

    [Fact]
    public void Clocks_that_stay_ahead_for_an_hour_are_trusted()
    {
        After(1_000, 400 * Day);
        Assert.Equal(Start + 1_000 + Hour + (400 * Day), After(Hour, 400 * Day));
    }

    [Fact]
    public void A_cluster_that_was_off_over_a_long_weekend_follows_its_clocks_at_once() =>
        Assert.Equal(Start + (3 * Day), After(0, 3 * Day));

    [Fact]
    public void Time_that_is_ahead_of_the_clocks_advances_more_slowly_until_they_have_caught_up()
    {
        After(0, Hour);
        After(0);
        Assert.Equal(Start + Hour + (Hour / 2), After(Hour));
        Assert.Equal(Start + (2 * Hour), After(Hour));
        Assert.Equal(Start + (3 * Hour), After(Hour));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(40)]
    [InlineData(499)]
    public void Time_that_is_slightly_ahead_does_not_fall_behind_the_clocks(int aheadMs)
    {
        After(0, -aheadMs);
        Assert.Equal(Start + 1_000 - aheadMs, _time.NowMs(TimeSpan.FromSeconds(1)));
    }

    [Fact]
    public void A_followers_lower_bound_holds_however_the_clocks_vary()
    {
        var (random, follower) = (new Random(1), _time);
        for (var step = 0; step < 10_000; step++)
        {
            var leaderMs = After(2 * random.Next(500), random.Next(-2_000, 2_000));
            var passed = TimeSpan.FromMilliseconds(_passed);
            Assert.InRange(follower.MinNowMs(passed), follower.AtMs, leaderMs);
            follower = random.Next(4) == 0 ? new ClusterTime(leaderMs, passed) : follower;
        }
    }

    [Fact]
    public void Time_that_clocks_contradict_for_an_hour_is_to_be_set_back()
    {
        After(1_000, -400 * Day);
        After(Hour - 1, -400 * Day);
        Assert.Null(_time.BackToMs);
        After(1, -400 * Day);
        Assert.Equal(Start + _passed - (400 * Day), _time.BackToMs);
    }

    [Theory]
    [InlineData(-3650)]
    [InlineData(400)]
    [InlineData(1)]
    public void One_wrong_clock_of_three_is_ignored(int days) => Assert.Equal(Start + 1_000, After(1_000, days * Day, 0, 0));

    [Fact]
    public void Of_two_clocks_the_one_that_fits_is_followed() => Assert.Equal(Start + 1_000, After(1_000, 2 * Day, 0));

    [Fact]
    public void Time_continues_from_the_last_command()
    {
        _appliedMs = Start + (30 * Day);
        Assert.Equal(_appliedMs, After(1_000));
    }

    [Fact]
    public void An_implausibly_old_time_is_corrected_at_once()
    {
        _time = new ClusterTime(Start - (3650 * Day), TimeSpan.Zero);
        Assert.Equal(Start, After(0));
    }

    /// <summary>
    /// Advances time by the given duration, with node clocks at the given offsets, and returns the cluster time.
    /// </summary>
    private long After(long passedMs, params long[] offsetsMs)
    {
        _passed += passedMs;
        var now = TimeSpan.FromMilliseconds(_passed);
        _time = _time.Follow(
            (offsetsMs.Length == 0 ? [0] : offsetsMs).Select(offset => Start + _passed + offset),
            _appliedMs,
            now
        );
        return _time.NowMs(now);
    }
}

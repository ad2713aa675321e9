using Pryvd.Agent.Runner;
using Pryvd.Tests.Agent.Core;

namespace Pryvd.Tests.Agent.Runner;

public sealed class RecentCrashesTests
{
    [Fact]
    public void Five_crashes_in_the_window_are_frequent_until_they_age_or_the_instance_is_restarted()
    {
        var (crashes, assignment, now) = (new RecentCrashes(), Make.Assignment(Make.Core0, 1), DateTimeOffset.UnixEpoch);
        for (var count = 0; count < RecentCrashes.Threshold; count++)
        {
            Assert.False(crashes.AreFrequent(assignment, now));
            now += TimeSpan.FromMinutes(2);
            crashes.Add(assignment, now, isLoop: false);
        }

        Assert.True(crashes.AreFrequent(assignment, now));
        Assert.False(crashes.AreFrequent(assignment with { Restart = assignment.Restart + 1 }, now));
        Assert.False(crashes.AreFrequent(assignment, now + RecentCrashes.Window));
    }

    [Fact]
    public void The_crashes_that_led_to_a_crash_loop_do_not_count_after_it()
    {
        var (crashes, assignment, now) = (new RecentCrashes(), Make.Assignment(Make.Core0, 1), DateTimeOffset.UnixEpoch);
        for (var count = 1; count <= RecentCrashes.Threshold; count++)
        {
            crashes.Add(assignment, now, isLoop: count == RecentCrashes.Threshold);
        }

        for (var count = 0; count < RecentCrashes.Threshold; count++)
        {
            Assert.False(crashes.AreFrequent(assignment, now));
            now += TimeSpan.FromMinutes(2);
            crashes.Add(assignment, now, isLoop: false);
        }

        Assert.True(crashes.AreFrequent(assignment, now));
    }
}

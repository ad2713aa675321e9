using FsCheck;
using FsCheck.Fluent;
using Pryvd.Discovery;
using Pryvd.Model;

namespace Pryvd.Tests.Discovery;

/// <summary>
/// O1: each source is polled at its own interval, counted from its last poll. Nothing happens when no source is due.
/// </summary>
public sealed class PollScheduleTests
{
    [Fact]
    public void A_source_is_polled_at_once_and_then_one_interval_after_each_poll()
    {
        var schedule = new PollSchedule();
        SourceSetting[] sources = [Source("a", 10), Source("b", 25)];

        Assert.Equal(["a", "b"], At(0));
        Assert.Empty(At(9));
        Assert.Equal(["a"], At(14));
        Assert.Empty(At(23));
        Assert.Equal(["a", "b"], At(25));
        Assert.Empty(schedule.TakeDue([], TimeSpan.FromSeconds(1_000)));

        IEnumerable<string> At(int seconds) =>
            schedule.TakeDue(sources, TimeSpan.FromSeconds(seconds)).Select(source => source.Name);
    }

    [Fact]
    public void A_changed_setting_takes_effect_at_once()
    {
        var schedule = new PollSchedule();
        schedule.TakeDue([Source("a", 1_000)], TimeSpan.Zero);

        Assert.Single(schedule.TakeDue([Source("a", 1_000) with { Version = 2 }], TimeSpan.FromSeconds(1)));
        Assert.Empty(schedule.TakeDue([Source("a", 1_000) with { Version = 2 }], TimeSpan.FromSeconds(2)));
    }

    [Fact]
    public void A_source_is_polled_once_per_interval_however_often_the_schedule_is_checked() =>
        Prop.ForAll(ArbMap.Default.ArbFor<byte[]>(), steps =>
            {
                var (schedule, now, pollTimes) = (new PollSchedule(), 0, new List<int>());
                foreach (var step in steps)
                {
                    now += step % 8;
                    if (schedule.TakeDue([Source("a", 10)], TimeSpan.FromSeconds(now)).Count > 0)
                    {
                        pollTimes.Add(now);
                    }
                }

                Assert.All(pollTimes.Zip(pollTimes.Skip(1)), pair => Assert.InRange(pair.Second - pair.First, 10, 17));
            })
            .QuickCheckThrowOnFailure();

    internal static SourceSetting Source(string name, int seconds) =>
        SourceJson.Read(name, $$"""{"file": "/etc/{{name}}", "every": "{{seconds}}s"}""", version: 1);
}

using FsCheck;
using FsCheck.Fluent;
using Pryvd.Discovery;
using Pryvd.Model;

namespace Pryvd.Tests.Discovery;

/// <summary>
/// O1: each source is polled at its own interval, counted from its last poll. Nothing happens when no source is due.
/// </summary>
public sealed class ScheduleTests
{
    [Fact]
    public void A_source_is_asked_at_once_and_then_an_interval_after_it_was_asked()
    {
        var schedule = new Schedule();
        SourceSetting[] sources = [Source("a", 10), Source("b", 25)];

        Assert.Equal(["a", "b"], At(0));
        Assert.Empty(At(9));
        Assert.Equal(["a"], At(14));
        Assert.Empty(At(23));
        Assert.Equal(["a", "b"], At(25));
        Assert.Empty(schedule.Take([], TimeSpan.FromSeconds(1_000)));

        IEnumerable<string> At(int seconds) => schedule.Take(sources, TimeSpan.FromSeconds(seconds)).Select(source => source.Name);
    }

    [Fact]
    public void A_changed_setting_counts_at_once()
    {
        var schedule = new Schedule();
        schedule.Take([Source("a", 1_000)], TimeSpan.Zero);

        Assert.Single(schedule.Take([Source("a", 1_000) with { Version = 2 }], TimeSpan.FromSeconds(1)));
        Assert.Empty(schedule.Take([Source("a", 1_000) with { Version = 2 }], TimeSpan.FromSeconds(2)));
    }

    [Fact]
    public void However_often_one_looks_a_source_is_asked_once_in_each_interval() => Prop.ForAll(ArbMap.Default.ArbFor<byte[]>(), steps =>
    {
        var (schedule, now, asked) = (new Schedule(), 0, new List<int>());
        foreach (var step in steps)
        {
            now += step % 8;
            if (schedule.Take([Source("a", 10)], TimeSpan.FromSeconds(now)).Count > 0)
            {
                asked.Add(now);
            }
        }

        Assert.All(asked.Zip(asked.Skip(1)), pair => Assert.InRange(pair.Second - pair.First, 10, 17));
    }).QuickCheckThrowOnFailure();

    internal static SourceSetting Source(string name, int seconds) =>
        SourceJson.Read(name, $$"""{"file": "/etc/{{name}}", "every": "{{seconds}}s"}""", version: 1);
}

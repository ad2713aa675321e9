using Pryvd.Agent.Runner;
using Pryvd.Model.Components;
using Pryvd.Store;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Runner;

public sealed class RestartHistoryTests
{
    private static readonly InstanceId Core0 = new("core", 0);

    [Fact]
    public void The_last_day_survives_a_daemon_restart_and_no_run_is_counted_twice()
    {
        using var folder = new TemporaryFolder();
        var clock = new FakeTimeProvider(new DateTimeOffset(2026, 5, 1, 12, 0, 0, TimeSpan.Zero));
        using (var store = LocalStore.Open(folder.In("local.db")))
        {
            var history = new RestartHistory(store, clock);
            history.Count(Core0, 1, "exit code 1");
            clock.Advance(TimeSpan.FromHours(20));
            history.Count(Core0 with { Part = "db" }, 2, "exit code 2");
        }

        using var reopened = LocalStore.Open(folder.In("local.db"));
        var restarted = new RestartHistory(reopened, clock);
        restarted.Count(Core0 with { Part = "db" }, 2, "exit code 2");
        var report = Assert.Single(restarted.Reports());
        Assert.Equal(
            ("core", 0, 2, "db: exit code 2", clock.GetUtcNow().ToUnixTimeMilliseconds()),
            (report.Component, report.Ordinal, report.Count, report.Last, report.LastMs)
        );

        clock.Advance(TimeSpan.FromHours(5));
        Assert.Equal(1, Assert.Single(restarted.Reports()).Count);
        clock.Advance(TimeSpan.FromHours(20));
        Assert.Empty(restarted.Reports());
    }
}

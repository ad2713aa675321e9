using System.Collections.Immutable;
using Pryvd.Api;
using Pryvd.Model.Alerts;
using Pryvd.Model.Jobs;
using Pryvd.Tests.Planning;

namespace Pryvd.Tests.Api;

public sealed class DataProtectionAlertsTests
{
    private const long HourMs = 3_600_000;

    [Theory]
    [InlineData("1000", "", 1, true)]
    [InlineData("1000", "2000", 1, true)]
    [InlineData("2000", "2000", 1, false)]
    [InlineData("", "", 1, false)]
    [InlineData("1000", "", 25, false)]
    public void A_failover_that_lost_writes_is_an_alert_for_a_day(
        string snapshotMs,
        string shutdownMs,
        int hoursLater,
        bool isAlert
    )
    {
        var world = new PlanWorld();
        world.PutComponent(TestSpec.Create("core", 1));
        var job = new Job
        {
            Id = 1,
            Kind = "failover",
            Subjects = [],
            Values = ImmutableSortedDictionary<string, string>.Empty,
            Step = "start",
            State = JobState.Done,
        }
            .With(JobField.Text("moment_ms"), snapshotMs)
            .With(JobField.Text("shutdown_ms"), shutdownMs)
            .With(JobField.Text("instance"), snapshotMs.Length > 0 ? "core/0" : "");
        var state = world.State with { Jobs = world.State.Jobs.Add(job.Id, job) };

        var codes = DataProtectionAlerts.From(state, hoursLater * HourMs).Select(alert => alert.Code);

        Assert.Equal(isAlert ? [AlertCode.WritesLost] : [], codes);
    }
}

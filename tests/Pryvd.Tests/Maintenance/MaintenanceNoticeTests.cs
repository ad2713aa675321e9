using System.Collections.Immutable;
using System.Globalization;
using Pryvd.Alerts;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Notify;
using Pryvd.Tests.Planning;

namespace Pryvd.Tests.Maintenance;

public sealed class MaintenanceNoticeTests
{
    private const long DayMs = 86_400_000;

    private readonly PlanWorld _world = AlertSituations.Healthy();

    [Theory]
    [InlineData("sun 03:00 2h Europe/Zurich", "2027-01-05T00:00Z", "2027-01-10T02:00Z")]
    [InlineData("Sunday 3:00 2h Europe/Zurich", "2027-07-01T00:00Z", "2027-07-04T01:00Z")]
    [InlineData("sun 02:30 1h Europe/Zurich", "2027-03-27T00:00Z", "2027-03-28T01:00Z")]
    public void A_window_opens_in_its_time_zone_also_in_an_hour_that_is_left_out(string text, string now, string opening)
    {
        var (window, openingMs) = (MaintenanceWindow.Parse(text)!, TimeOf(opening));

        Assert.Equal(openingMs, window.NextOpening(TimeOf(now)));
        Assert.Equal(openingMs, window.OpenSince(openingMs + window.LengthMs - 1));
        Assert.Equal((null, null), (window.OpenSince(openingMs - 1), window.OpenSince(openingMs + window.LengthMs)));
    }

    [Theory]
    [InlineData("\"sun 03:00\"")]
    [InlineData("\"sun 24:00 2h UTC\"")]
    [InlineData("\"sun 03:00 2d UTC\"")]
    [InlineData("\"sun 03:00 2h ../UTC\"")]
    [InlineData("3")]
    public void An_invalid_window_is_refused(string json) => Assert.NotNull(MaintenanceWindow.Validate(json));

    [Fact]
    public void An_update_is_overdue_two_weeks_after_it_was_first_seen()
    {
        var waiting = WaitingUpdates.None.With(["libc6", "openssl"], DayMs).With(["openssl", "zlib1g"], 9 * DayMs);
        var warning = WaitingUpdates.Parse(waiting.Format()).ToWarning()!;
        var state = _world.State with
        {
            Nodes = _world.State.Nodes.Put(_world.Node("n1") with { Warnings = NodeWarnings.From([warning]) }),
        };

        Assert.Equal([AlertCode.SecurityUpdates], CodesAt(state, (15 * DayMs) - 1));
        Assert.Equal([AlertCode.SecurityUpdatesOverdue], CodesAt(state, 15 * DayMs));
        Assert.Equal(23 * DayMs, waiting.With(["zlib1g"], 10 * DayMs).ToWarning()!.ExpiresMs);
    }

    [Fact]
    public void The_second_window_in_a_row_without_a_run_raises_an_alert()
    {
        _world.Set(MaintenanceWindow.Key, "\"sun 03:00 2h UTC\"");
        var setMs = MaintenanceWindow.FindSetting(_world.State.Vars)!.TimeMs;
        var secondMs = MaintenanceWindow.Find(_world.State.Vars)!.NextOpening(setMs)!.Value + (7 * DayMs);
        var run = MaintenanceJob.FindDue(_world.State, secondMs)! with { Id = 1, StartedMs = secondMs };

        Assert.Empty(CodesAt(_world.State, secondMs));
        Assert.Equal(
            [AlertCode.MaintenanceSkipped],
            CodesAt(AlertSituations.WithJob(_world.State, run with { State = JobState.Failed }), secondMs + DayMs)
        );
        Assert.Empty(CodesAt(AlertSituations.WithJob(_world.State, run with { State = JobState.Done }), secondMs + (8 * DayMs)));
    }

    [Fact]
    public void Each_run_is_reported_once_whichever_node_leads()
    {
        var run = new Job
        {
            Id = 1,
            Kind = MaintenanceRuns.Kind,
            Subjects = [],
            Values = ImmutableSortedDictionary<string, string>.Empty,
            Step = "patch",
            State = JobState.Failed,
            StartedMs = Make.StartMs,
            ChangedMs = Make.StartMs,
        };
        var rig = new AlertRig(
            AlertSituations.WithJob(AlertSituations.StateOf(null), MaintenanceReport.Fail(run, "no space").Job!)
        );

        rig.Run(TimeSpan.FromMinutes(3));
        rig.ChangeLeader();
        rig.Run(TimeSpan.FromMinutes(3));

        var sent = Assert.Single(rig.Sent);
        Assert.Equal("[prod] The maintenance has stopped at a failure: no space.", sent.Title);
        Assert.StartsWith("MAINTENANCE\n", sent.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_trial_cluster_asks_nobody_and_others_ask_once_a_day()
    {
        var hour = TimeSpan.FromHours(1);
        Assert.False(UpdateChecks.IsDue(_world.State, hour / 2, 0, Make.StartMs));
        Assert.True(UpdateChecks.IsDue(_world.State, hour, 0, Make.StartMs));
        _world.Set(MaintenanceWindow.Key, "\"sun 03:00 2h UTC\"");
        Assert.True(UpdateChecks.IsDue(_world.State, TimeSpan.Zero, Make.StartMs - DayMs, Make.StartMs));
        Assert.False(UpdateChecks.IsDue(_world.State, hour, Make.StartMs - DayMs + 1, Make.StartMs));
    }

    [Fact]
    public void A_reboot_takes_down_only_the_projects_that_cannot_move()
    {
        _world.PutComponent(TestSpec.Create("web", 1));
        _world.PutComponent(TestSpec.Create("pinned", 1) with { Constraints = [new TagConstraint("node", ["n2"], Not: false)] });
        _world.Settle();

        Assert.Equal(["db", "pinned"], Pryvd.Planning.RebootOutages.Find(_world.State));
    }

    private static long TimeOf(string text) => DateTimeOffset.Parse(text, CultureInfo.InvariantCulture).ToUnixTimeMilliseconds();

    private static IEnumerable<AlertCode> CodesAt(ClusterState state, long nowMs) =>
        MaintenanceAlerts.Collect(state, nowMs).Select(notice => notice.Code);
}

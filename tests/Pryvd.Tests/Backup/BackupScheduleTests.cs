using Pryvd.Backup;
using Pryvd.Commands;
using Pryvd.Model;

namespace Pryvd.Tests.Backup;

/// <summary>S5: tests when backups are due, measured in cluster time.</summary>
public sealed class BackupScheduleTests
{
    private static readonly string[] Core = ["core/0"];

    [Fact]
    public void A_missed_time_is_made_up_once()
    {
        var state = State("0 3 * * *", set: "2026-05-01T12:00");
        Assert.False(Schedule.IsDue(state, Ms("2026-05-02T02:59")));
        Assert.True(Schedule.IsDue(state, Ms("2026-05-02T03:00")));

        // After a week of downtime, one backup is made at once and the next one on schedule.
        var made = state with { Backups = state.Backups.Add(BackupSettings.Scheduled, Ms("2026-05-09T10:00")) };
        Assert.True(Schedule.IsDue(state, Ms("2026-05-09T10:00")));
        Assert.False(Schedule.IsDue(made, Ms("2026-05-10T02:59")));
        Assert.True(Schedule.IsDue(made, Ms("2026-05-10T03:00")));
    }

    /// <summary>Invariant 12: a wrong clock has no lasting effect once it is corrected.</summary>
    [Fact]
    public void Backups_from_a_time_that_was_wrong_keep_no_later_one_from_being_made()
    {
        var state = State("0 3 * * *", set: "2031-05-01T12:00");
        state = state with
        {
            Backups = state.Backups.Add(BackupSettings.Scheduled, Ms("2031-06-01T03:00")).Add("core/0", Ms("2031-06-01T03:00")),
            Cluster = new ClusterInfo { Id = "c", Name = "c", Epoch = Pryv.Consensus.Epoch.First, ClusterVersion = 2, AuthorityCertificate = default!, WrappedKeys = default!, RecoveryPublicKey = default!, TimeSetBackMs = Ms("2026-06-01T12:00") },
            TimeMs = Ms("2026-06-02T03:00"),
        };
        Assert.False(Schedule.IsDue(state, Ms("2026-06-02T02:59")));
        Assert.True(Schedule.IsDue(state, Ms("2026-06-02T03:00")));
        Assert.Contains("no recent backup of core/0", Schedule.Problem(state with { TimeMs = Ms("2026-06-03T03:00") }, Core), StringComparison.Ordinal);
    }

    [Fact]
    public void What_misses_two_backups_is_named_and_so_is_a_schedule_that_means_nothing()
    {
        var state = State("0 3 * * *", set: "2026-05-01T12:00");
        Assert.Null(Schedule.Problem(state with { TimeMs = Ms("2026-05-03T02:59") }, Core));
        Assert.Contains("no recent backup of core/0", Schedule.Problem(state with { TimeMs = Ms("2026-05-03T03:00") }, Core), StringComparison.Ordinal);

        var saved = state with { Backups = state.Backups.Add("core/0", Ms("2026-05-02T03:05")), TimeMs = Ms("2026-05-04T02:59") };
        Assert.Null(Schedule.Problem(saved, Core));
        Assert.Contains("is not a valid schedule", Schedule.Problem(State("61 3 * * *", set: "2026-05-01T12:00"), Core), StringComparison.Ordinal);
        Assert.Contains("is never due", Schedule.Problem(State("0 3 31 2 *", set: "2026-05-01T12:00"), Core), StringComparison.Ordinal);
    }

    /// <summary>A backup that was only due, or that is in a previous repository, does not count.</summary>
    [Fact]
    public void The_summary_names_what_was_saved_in_the_present_place()
    {
        var state = State("0 3 * * *", set: "2026-05-01T12:00");
        var begun = state with { Backups = state.Backups.Add(BackupSettings.Scheduled, Ms("2026-05-02T03:00")).Add("core/0", Ms("2026-04-30T03:00")) };
        Assert.Equal("in /backups, none yet", Schedule.Summary(begun, ["cluster", "core/0"]));

        var saved = begun with { Backups = begun.Backups.Add("cluster", Ms("2026-05-02T03:01")), TimeMs = Ms("2026-05-03T03:00") };
        Assert.Equal("in /backups, the last one 2026-05-02 03:01 UTC, none yet of core/0", Schedule.Summary(saved, ["cluster", "core/0"]));
        Assert.Equal("in /backups, the last one 2026-05-02 03:01 UTC", Schedule.Summary(saved, ["cluster"]));
    }

    [Theory]
    [InlineData(BackupSettings.ScheduleKey, "\"at night\"", "five fields of cron")]
    [InlineData(BackupSettings.KeepKey, "\"daily=x\"", "how many backups are kept")]
    [InlineData(BackupSettings.RateKey, "\"fast\"", "bytes a second")]
    [InlineData(BackupSettings.ToKey, "7", "must be a text")]
    public void A_setting_that_makes_no_sense_is_refused_with_an_example(string key, string json, string reason) =>
        Assert.Contains(reason, SettingRule.Problem(new VarName(VarScope.Cluster, key), json, secret: false, CommandVersions.Second), StringComparison.Ordinal);

    private static long Ms(string time) => DateTimeOffset.Parse($"{time}Z", System.Globalization.CultureInfo.InvariantCulture).ToUnixTimeMilliseconds();

    private static ClusterState State(string cron, string set) => ClusterState.Empty with
    {
        Vars = VarTable.Empty.Put(Var(BackupSettings.ToKey, "/backups", set)).Put(Var(BackupSettings.ScheduleKey, cron, set)),
        TimeMs = Ms(set),
    };

    private static ExtraVar Var(string key, string value, string set) => new()
    {
        Name = new VarName(VarScope.Cluster, key),
        Value = Utf8Text.From($"\"{value}\""),
        Sealed = Google.Protobuf.ByteString.Empty,
        Deleted = false,
        Version = 1,
        OldestVersion = 1,
        Index = Pryv.Consensus.LogIndex.Zero,
        TimeMs = Ms(set),
        Actor = new Actor("n1", 0, 1),
    };
}

using Pryvd.Backup;
using Pryvd.Commands;
using Pryvd.Model;

namespace Pryvd.Tests.Backup;

/// <summary>S5: tests when backups are due, measured in cluster time.</summary>
public sealed class BackupScheduleTests
{
    private static readonly string[] Core = ["core/0"];

    [Fact]
    public void Missed_backups_are_caught_up_once()
    {
        var state = State("0 3 * * *", set: "2026-05-01T12:00");
        Assert.False(BackupSchedule.IsDue(state, Ms("2026-05-02T02:59")));
        Assert.True(BackupSchedule.IsDue(state, Ms("2026-05-02T03:00")));

        // After a week of downtime, one backup is made at once and the next one on schedule.
        var made = state with { Backups = state.Backups.Add(BackupSettings.Scheduled, Ms("2026-05-09T10:00")) };
        Assert.True(BackupSchedule.IsDue(state, Ms("2026-05-09T10:00")));
        Assert.False(BackupSchedule.IsDue(made, Ms("2026-05-10T02:59")));
        Assert.True(BackupSchedule.IsDue(made, Ms("2026-05-10T03:00")));
    }

    /// <summary>Invariant 12: a wrong clock has no lasting effect once it is corrected.</summary>
    [Fact]
    public void Backups_made_with_a_wrong_clock_do_not_block_later_backups()
    {
        var state = State("0 3 * * *", set: "2031-05-01T12:00");
        state = state with
        {
            Backups = state.Backups.Add(BackupSettings.Scheduled, Ms("2031-06-01T03:00")).Add("core/0", Ms("2031-06-01T03:00")),
            Cluster = new ClusterInfo
            {
                Id = "c",
                Name = "c",
                Epoch = Pryv.Consensus.Epoch.First,
                ClusterVersion = 2,
                AuthorityCertificate = default!,
                WrappedKeys = default!,
                RecoveryPublicKey = default!,
                TimeSetBackMs = Ms("2026-06-01T12:00"),
            },
            TimeMs = Ms("2026-06-02T03:00"),
        };
        Assert.False(BackupSchedule.IsDue(state, Ms("2026-06-02T02:59")));
        Assert.True(BackupSchedule.IsDue(state, Ms("2026-06-02T03:00")));
        Assert.Contains(
            "no recent backup of core/0",
            BackupSchedule.FindError(state with { TimeMs = Ms("2026-06-03T03:00") }, Core),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Two_missed_backups_and_an_invalid_schedule_are_reported()
    {
        var state = State("0 3 * * *", set: "2026-05-01T12:00");
        Assert.Null(BackupSchedule.FindError(state with { TimeMs = Ms("2026-05-03T02:59") }, Core));
        Assert.Contains(
            "no recent backup of core/0",
            BackupSchedule.FindError(state with { TimeMs = Ms("2026-05-03T03:00") }, Core),
            StringComparison.Ordinal
        );

        var saved = state with { Backups = state.Backups.Add("core/0", Ms("2026-05-02T03:05")), TimeMs = Ms("2026-05-04T02:59") };
        Assert.Null(BackupSchedule.FindError(saved, Core));
        Assert.Contains(
            "is not a valid schedule",
            BackupSchedule.FindError(State("61 3 * * *", set: "2026-05-01T12:00"), Core),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "is never due",
            BackupSchedule.FindError(State("0 3 31 2 *", set: "2026-05-01T12:00"), Core),
            StringComparison.Ordinal
        );
    }

    /// <summary>A backup that was only due, or that is in a previous repository, does not count.</summary>
    [Fact]
    public void The_summary_covers_only_backups_in_the_current_repository()
    {
        var state = State("0 3 * * *", set: "2026-05-01T12:00");
        var started = state with
        {
            Backups = state.Backups.Add(BackupSettings.Scheduled, Ms("2026-05-02T03:00")).Add("core/0", Ms("2026-04-30T03:00")),
        };
        Assert.Equal("in /backups", BackupSchedule.Summary(started, ["cluster", "core/0"]));

        var saved = started with
        {
            Backups = started.Backups.Add("cluster", Ms("2026-05-02T03:01")),
            TimeMs = Ms("2026-05-03T03:00"),
        };
        Assert.Equal("in /backups, the last job 2026-05-02 03:01 UTC", BackupSchedule.Summary(saved, ["cluster", "core/0"]));
        Assert.Equal("in /backups, the last job 2026-05-02 03:01 UTC", BackupSchedule.Summary(saved, ["cluster"]));
    }

    [Theory]
    [InlineData(BackupSettings.ScheduleKey, "\"at night\"", "cron expression")]
    [InlineData(BackupSettings.KeepKey, "\"daily=x\"", "how many backups are kept")]
    [InlineData(BackupSettings.RateKey, "\"fast\"", "bytes per second")]
    [InlineData(BackupSettings.ToKey, "7", "must be a string")]
    public void An_invalid_setting_is_rejected_with_an_example(string key, string json, string reason) =>
        Assert.Contains(
            reason,
            SettingWrites.Validate(new VarName(VarScope.Cluster, key), json, secret: false, CommandVersions.Known),
            StringComparison.Ordinal
        );

    private static long Ms(string time) =>
        DateTimeOffset.Parse($"{time}Z", System.Globalization.CultureInfo.InvariantCulture).ToUnixTimeMilliseconds();

    private static ClusterState State(string cron, string set) =>
        ClusterState.Empty with
        {
            Vars = VarTable.Empty.Put(Var(BackupSettings.ToKey, "/backups", set)).Put(Var(BackupSettings.ScheduleKey, cron, set)),
            TimeMs = Ms(set),
        };

    private static ExtraVar Var(string key, string value, string set) =>
        new()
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

using Pryvd.Backup;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;

namespace Pryvd.Tests.Backup;

/// <summary>S9: operators are told until when backups contain the data of a deleted user.</summary>
public sealed class RetentionTests
{
    private static readonly DateTimeOffset Now = new(2026, 12, 22, 12, 0, 0, TimeSpan.Zero);

    [Theory]
    [InlineData("last=3", "0 3 * * *", "2026-12-25 03:00")]
    [InlineData("daily=7", "0 3 * * *", "2026-12-29 03:00")]
    [InlineData("daily=7", "0 3 * * 0", "2027-02-07 03:00")]
    [InlineData("daily=2 monthly=6", "0 3 * * *", "2027-05-01 03:00")]
    [InlineData("last=3", "", null)]
    [InlineData("", "0 3 * * *", null)]
    public void The_last_copy_is_deleted_when_the_policy_keeps_newer_ones_in_its_place(string keep, string schedule, string? end)
    {
        var settings = new BackupSettings
        {
            To = "",
            Schedule = schedule,
            ScheduleSetMs = 0,
            Keep = keep,
            Rate = 0,
        };
        DateTimeOffset[] made = [Now.AddDays(-22), Now.AddDays(-1), Now.AddHours(-1)];

        Assert.Equal(
            end,
            EndOf(settings, [.. made.Select(time => Copy("core/0", time))])
                ?.ToString("yyyy-MM-dd HH:mm", System.Globalization.CultureInfo.InvariantCulture)
        );
    }

    /// <summary>core/0 is saved, core/1 exists without scheduled backups, core/2 was scaled away, and old/0 was deleted.</summary>
    [Theory]
    [InlineData("last=1")]
    [InlineData(BackupSettings.DefaultKeep)]
    [InlineData("hourly=5 weekly=3")]
    [InlineData("daily=7 monthly=12 yearly=2")]
    public void Each_backup_is_deleted_exactly_when_that_was_predicted(string keep)
    {
        var random = new Random(keep.Length);
        string[] subjects = ["cluster", "core/0", "core/1", "core/2", "old/0", "user/old/ana"];
        var copies = subjects
            .SelectMany(subject => Enumerable.Range(0, 20).Select(_ => Copy(subject, Now.AddHours(-random.Next(9_000)))))
            .ToList();
        var original = copies.Select(copy => copy.Id).ToHashSet();
        var settings = new BackupSettings
        {
            To = "",
            Schedule = "0 3 * * *",
            ScheduleSetMs = 0,
            Keep = keep,
            Rate = 0,
        };
        var predicted = Retention.ExpiryTimes(settings, copies, Subjects, Now);

        var deleted = new Dictionary<string, DateTimeOffset>();
        foreach (var time in BackupSchedule.After(settings, Now).Take(800))
        {
            copies.AddRange([Copy("cluster", time), Copy("core/0", time)]);
            foreach (var copy in Retention.Expired(keep, copies, Subjects, time))
            {
                copies.Remove(copy);
                deleted[copy.Id] = time;
            }
        }

        Assert.Equal(
            predicted.OrderBy(item => item.Key),
            deleted.Where(item => original.Contains(item.Key)).OrderBy(item => item.Key)
        );
        Assert.Equal(["core/1"], copies.Where(copy => original.Contains(copy.Id)).Select(copy => copy.Subject).Distinct());
    }

    [Theory]
    [InlineData("core/0", 9_000, false)]
    [InlineData("core/1", 9_000, false)]
    [InlineData("user/core/ana", 9_000, false)]
    [InlineData("core/2", 1, true)]
    [InlineData("old/0", 29, false)]
    [InlineData("old/0", 30, true)]
    public void The_last_backup_is_deleted_only_if_its_instance_is_gone(string subject, int ageInDays, bool isDeleted)
    {
        StoredBackup[] copies = [Copy(subject, Now.AddDays(-ageInDays)), Copy("cluster", Now)];

        Assert.Equal(isDeleted, Retention.Expired("last=1", copies, Subjects, Now).Any());
        Assert.Empty(Retention.Expired("last=1", copies, BackupSubjects.Unknown, Now));
        Assert.Empty(Retention.Expired("", copies, Subjects, Now));
    }

    [Fact]
    public void The_oldest_backup_stays_while_a_rule_has_unused_slots()
    {
        var first = new DateTimeOffset(2027, 1, 4, 3, 0, 0, TimeSpan.Zero);
        var settings = new BackupSettings
        {
            To = "",
            Schedule = "0 3 * * *",
            ScheduleSetMs = 0,
            Keep = BackupSettings.DefaultKeep,
            Rate = 0,
        };

        var times = Retention.ExpiryTimes(settings, [Copy("core/0", first)], Subjects, first);

        Assert.Equal(new DateTimeOffset(2027, 6, 1, 3, 0, 0, TimeSpan.Zero), Assert.Single(times).Value);
    }

    private static BackupSubjects Subjects =>
        BackupSubjects.Create([new InstanceId("core", 0)], [new InstanceId("core", 1), new InstanceId("core", 3)]);

    [Fact]
    public void Backups_after_deploys_are_bounded_and_displace_no_other_backup()
    {
        var nightly = Enumerable.Range(1, 3).Select(day => Copy("cluster", Now.AddDays(-day)));
        var removed = Enumerable.Range(1, 2).Select(hour => Copy("gone/0", Now.AddHours(-hour)));
        var deploys = Enumerable
            .Range(1, 20)
            .Select(minute => Copy("cluster", Now.AddMinutes(-minute)) with { IsAfterDeploy = true })
            .ToList();

        var expired = Retention.Expired("last=3", [.. nightly, .. removed, .. deploys], Subjects, Now);

        Assert.Equal(deploys.Skip(3).Reverse(), expired);
    }

    [Fact]
    public void A_backup_after_a_deploy_expires_with_the_nightly_ones()
    {
        var nightly = Enumerable.Range(1, 3).Select(day => Copy("cluster", Now.AddDays(-day)));
        var old = Copy("cluster", Now.AddDays(-4)) with { IsAfterDeploy = true };

        Assert.Equal(
            [old],
            Retention.Expired("last=3", [.. nightly, old, Copy("cluster", Now) with { IsAfterDeploy = true }], Subjects, Now)
        );
    }

    [Fact]
    public void A_new_component_does_not_displace_the_last_backup_of_a_purged_one_with_its_name()
    {
        var subjects = new BackupSubjects(["shop/0-0"], []) { EmptyFrom = new Dictionary<string, long> { ["shop"] = 5 } };
        var last = Copy("shop/0", Now.AddHours(-4));
        StoredBackup[] copies =
        [
            last,
            Copy("shop/0", Now.AddHours(-3)) with
            {
                Generation = 7,
            },
            Copy("shop/0", Now.AddHours(-2)) with
            {
                Generation = 7,
            },
            Copy(StoredBackup.ClusterSubject, Now.AddHours(-1)),
        ];

        Assert.Equal([copies[1]], Retention.Expired("last=1", copies, subjects, Now));
        Assert.Contains(last, Retention.Expired("last=1", copies, subjects, Now.AddDays(31)));
    }

    private static StoredBackup Copy(string subject, DateTimeOffset time) =>
        new($"{Guid.NewGuid():N}", subject, "prod", "n1", 1, time, null);

    private static DateTimeOffset? EndOf(BackupSettings settings, StoredBackup[] copies) =>
        Retention.ExpiryTimes(settings, copies, Subjects, Now) is var times && times.Count == copies.Length
            ? times.Values.Max()
            : null;

    [Theory]
    [InlineData("daily=7 weekly=4", 211)]
    [InlineData("yearly=9999", null)]
    [InlineData("", null)]
    public void A_removed_user_is_remembered_as_long_as_a_backup_can_exist(string keep, int? days) =>
        Assert.Equal(
            days,
            RetentionSpan
                .MaxRetention(
                    new BackupSettings
                    {
                        To = "/backups",
                        Schedule = "0 3 * * *",
                        ScheduleSetMs = 0,
                        Keep = keep,
                        Rate = 0,
                    }
                )
                ?.Days
        );
}

using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Cli;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Copies;
using Pryvd.Operations;

namespace Pryvd.Tests.Cli;

public sealed class PointInTimeTests
{
    private static readonly DateTimeOffset Now = new(2027, 1, 4, 12, 0, 0, TimeSpan.Zero);

    [Theory]
    [InlineData("10 minutes ago", 600)]
    [InlineData("1 hour 30 min ago", 5_400)]
    [InlineData("2 days ago", 172_800)]
    [InlineData("45 seconds ago", 45)]
    [InlineData("2h ago", 7_200)]
    [InlineData("10m", 600)]
    [InlineData("11:30", 1_800)]
    [InlineData("2027-01-04T12:00:00+01:00", 3_600)]
    public void A_time_is_absolute_or_relative(string text, int secondsAgo) =>
        Assert.Equal(Now.AddSeconds(-secondsAgo), PastTime.Parse(text, Now, TimeZoneInfo.Utc));

    [Theory]
    [InlineData("")]
    [InlineData("10")]
    [InlineData("10 ago")]
    [InlineData("3 months ago")]
    [InlineData("12:30")]
    public void An_ambiguous_or_future_time_is_refused(string text) =>
        Assert.Throws<CliException>(() => PastTime.Parse(text, Now, TimeZoneInfo.Utc));

    [Theory]
    [InlineData(99, 0, null)]
    [InlineData(250, 0, 200L)]
    [InlineData(900, 0, 400L)]
    [InlineData(250, 300, 200L)]
    [InlineData(350, 300, null)]
    [InlineData(450, 300, 400L)]
    public void The_newest_fixed_copy_that_had_not_been_replaced_is_chosen(long timeMs, long replacedMs, long? expected)
    {
        CopyInfo[] copies =
        [
            Copy("history", 100),
            Copy("history", 200),
            Copy("retired", 400),
            Copy("standby", 800),
            Copy("home", 900),
        ];

        Assert.Equal(expected, Choose(copies, timeMs, replacedMs)?.TimeMs);
    }

    [Theory]
    [InlineData(150, false)]
    [InlineData(250, true)]
    public void A_damaged_copy_is_skipped_with_a_warning(long timeMs, bool warns)
    {
        var onNodes = OnNodes(Copy("history", 100), new CopyInfo(Copy("history", 200)) { Damaged = true });

        var plan = Plan(new RestoreDataRequest { Target = "db", AtMs = timeMs }, onNodes, []);

        Assert.Equal(100, Assert.Single(plan.Copies).TimeMs);
        Assert.Equal(warns, plan.Warnings.Any(warning => warning.Code == RestoreCodes.Damaged));
    }

    [Theory]
    [InlineData(209, 100)]
    [InlineData(210, 200)]
    public void A_snapshot_that_may_contain_a_later_write_is_not_chosen(long timeMs, long expected)
    {
        var slow = Copy("history", 200);
        slow.LatestTimeMs = 210;
        CopyInfo[] candidates = [Copy("history", 100), slow];

        Assert.Equal(expected, Choose(candidates, timeMs, replacedMs: 0)?.TimeMs);
    }

    [Theory]
    [InlineData(150, 100L)]
    [InlineData(250, null)]
    [InlineData(350, 300L)]
    public void Data_that_an_earlier_restore_replaced_is_not_chosen_after_a_second_restore(long timeMs, long? expected)
    {
        var replaced = Copy("retired", 200);
        replaced.Reason = "replaced";
        CopyInfo[] candidates = [Copy("history", 100), replaced, Copy("history", 300)];

        Assert.Equal(expected, Choose(candidates, timeMs, replacedMs: 400)?.TimeMs);
    }

    [Theory]
    [InlineData("good torn", "", false, "good", "newer_inconsistent")]
    [InlineData("good torn", "", true, "good", "newer_inconsistent")]
    [InlineData("good torn", "torn", true, "torn", "inconsistent")]
    [InlineData("torn", "", false, null, "inconsistent")]
    [InlineData("torn", "", true, null, "inconsistent")]
    [InlineData("good partial foreign", "", false, "good", "")]
    [InlineData("partial", "", true, null, "no_copy")]
    [InlineData("partial", "part", true, "partial", "incomplete")]
    [InlineData("foreign", "", false, null, "other_cluster")]
    [InlineData("foreign", "", true, "foreign", "other_cluster")]
    [InlineData("foreign foreign2", "", true, null, "several_clusters")]
    public void A_doubtful_backup_is_chosen_last_and_never_without_a_warning(
        string stored,
        string id,
        bool acceptsWarnings,
        string? expected,
        string codes
    )
    {
        var plan = Plan(
            new RestoreDataRequest
            {
                Target = "db",
                Copy = id,
                AcceptWarnings = acceptsWarnings,
            },
            OnNodes(),
            BackupsOf(stored)
        );

        Assert.Equal(expected, plan.Copies.SingleOrDefault()?.Id);
        Assert.Equal(codes, string.Join(' ', plan.Warnings.Concat(plan.Obstacles).Select(notice => notice.Code)));
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public void A_lost_instance_with_newer_data_is_restored_only_by_its_name(bool allLost, int restored)
    {
        var lost = new Instance
        {
            Id = "db/0",
            State = "data_lost",
            Standby = new Standby { MomentMs = 5 },
        };

        var plan = Plan(
            new RestoreDataRequest { Target = allLost ? "" : "db/0", Lost = allLost },
            OnNodes(),
            BackupsOf("good"),
            lost
        );

        Assert.Equal(restored, plan.Copies.Count);
        Assert.Equal("newer_data", Assert.Single(allLost ? plan.Obstacles : plan.Warnings).Code);
    }

    [Theory]
    [InlineData(-11, false, 1)]
    [InlineData(-11, true, 0)]
    [InlineData(-9, false, 0)]
    public void A_standby_is_preferred_to_the_repository_only_if_it_may_be_newer(int hours, bool isMirrored, int restored)
    {
        var momentMs = Now.AddHours(hours).ToUnixTimeMilliseconds();
        var lost = new Instance
        {
            Id = "db/0",
            State = "data_lost",
            Standby = new Standby { MomentMs = momentMs, Mirrored = isMirrored },
        };

        var plan = Plan(new RestoreDataRequest { Lost = true }, OnNodes(Copy("standby", momentMs)), BackupsOf("good"), lost);

        Assert.Equal(restored, plan.Copies.Count);
    }

    [Theory]
    [InlineData("good", "lost", true)]
    [InlineData("good torn", "lost", true)]
    [InlineData("good partial foreign", "lost", true)]
    [InlineData("good good2", "lost", false)]
    [InlineData("good", "live", false)]
    [InlineData("good", "purged", false)]
    public void Deleting_the_oldest_backup_is_a_loss_if_nothing_better_exists(string stored, string data, bool isLoss)
    {
        var backups = BackupsOf(stored);
        var onNodes = data == "live" ? OnNodes(new CopyInfo(Copy("home", 1)) { Deletion = "live" }) : OnNodes();

        var loss = BackupDeletion.FindLoss([backups[0]], backups, onNodes, _ => data == "purged", Now.ToUnixTimeMilliseconds());

        Assert.Equal(isLoss, loss is not null);
    }

    [Theory]
    [InlineData("good good2 torn torn2 torn3", "torn")]
    [InlineData("good torn torn2 good2", "torn")]
    public void An_inconsistent_backup_displaces_no_consistent_one(string stored, string expired) =>
        Assert.Equal(
            expired.Split(' '),
            Retention.Expired("last=2", BackupsOf(stored), BackupSubjects.Unknown, Now).Select(backup => backup.Id)
        );

    /// <summary>Creates backups from ids that name their kind, oldest first.</summary>
    private static List<StoredBackup> BackupsOf(string ids) =>
        [
            .. ids.Split(' ')
                .Select(
                    (id, index) =>
                        new StoredBackup(
                            id,
                            "db/0",
                            id.StartsWith("foreign", StringComparison.Ordinal) ? id : "own",
                            "n1",
                            1,
                            Now.AddHours(index - 10),
                            null
                        )
                        {
                            IsIncomplete = id == "partial",
                            IsPointInTime = !id.StartsWith("torn", StringComparison.Ordinal),
                        }
                ),
        ];

    private static ListCopiesReply OnNodes(params CopyInfo[] copies) =>
        new()
        {
            Copies = { copies },
            Backups = new BackupPolicyInfo { Cluster = "own" },
        };

    private static CopyInfo? Choose(CopyInfo[] copies, long timeMs, long replacedMs)
    {
        var onNodes = OnNodes(copies);
        onNodes.ReplacedMs["db/0"] = replacedMs;
        return Plan(new RestoreDataRequest { Target = "db", AtMs = timeMs }, onNodes, []).Copies.SingleOrDefault();
    }

    private static RestorePlan Plan(
        RestoreDataRequest request,
        ListCopiesReply onNodes,
        List<StoredBackup> backups,
        Instance? instance = null
    )
    {
        var component = new Component
        {
            Name = "db",
            SpecJson = "{}",
            Instances =
            {
                instance
                    ?? new Instance { Id = "db/0" },
                new Instance { Id = "db.web/0" },
            },
        };
        return new RestorePlanner(request, onNodes, backups, Now.ToUnixTimeMilliseconds()).Plan([component]);
    }

    private static CopyInfo Copy(string role, long timeMs) =>
        new()
        {
            Instance = "db/0",
            Role = role,
            TimeMs = timeMs,
            Complete = true,
            HasMarker = true,
        };
}

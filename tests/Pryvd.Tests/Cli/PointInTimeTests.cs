using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Cli;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;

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

        Assert.Equal(expected, PointInTime.Choose(PointInTime.Candidates(copies, []), "db/0", timeMs, replacedMs)?.TimeMs);
    }

    [Theory]
    [InlineData(209, 100)]
    [InlineData(210, 200)]
    public void A_snapshot_that_may_contain_a_later_write_is_not_chosen(long timeMs, long expected)
    {
        var slow = Copy("history", 200);
        slow.LatestTimeMs = 210;
        var candidates = PointInTime.Candidates([Copy("history", 100), slow], []);

        Assert.Equal(expected, PointInTime.Choose(candidates, "db/0", timeMs, replacedMs: 0)?.TimeMs);
    }

    [Theory]
    [InlineData(150, 100L)]
    [InlineData(250, null)]
    [InlineData(350, 300L)]
    public void Data_that_an_earlier_restore_replaced_is_not_chosen_after_a_second_restore(long timeMs, long? expected)
    {
        var replaced = Copy("retired", 200);
        replaced.Reason = "replaced";
        var candidates = PointInTime.Candidates([Copy("history", 100), replaced, Copy("history", 300)], []);

        Assert.Equal(expected, PointInTime.Choose(candidates, "db/0", timeMs, replacedMs: 400)?.TimeMs);
    }

    [Theory]
    [InlineData(StoredBackup.PointInTimeTag, 1)]
    [InlineData(StoredBackup.TornTag, 0)]
    public void A_backup_that_was_read_while_the_data_changed_is_not_a_candidate(string tag, int expected)
    {
        var backups = StoredBackup.ReadAll(
            $$"""[{ "id": "ab", "hostname": "db/0", "time": "2027-01-04T03:00:00Z", "tags": ["cluster:c", "{{tag}}"] }]"""
        );

        Assert.Equal(expected, PointInTime.Candidates([], backups).Count);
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

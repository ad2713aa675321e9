using Pryvd.Backup;
using Pryvd.Model.Copies;

namespace Pryvd.Tests.Backup;

/// <summary>A restore takes the newest data of this project that no person has replaced. Times are in seconds.</summary>
public sealed class RestoreChoiceTests
{
    private const long NowMs = 10_000_000;

    [Fact]
    public void A_backup_of_another_life_needs_its_id_or_a_time_from_before_the_project()
    {
        var backups = Marked(currentLife: 50, Backup("aa", 100) with { Life = 0 });

        Assert.Equal([RestoreCodes.OnlyPurged], Choose(backups, new(NowMs, null)).Codes);
        Assert.Equal([RestoreCodes.OnlyPurged], Choose(backups, new(NowMs, 900_000)).Codes);
        Assert.Equal([RestoreCodes.Purged], Choose(backups, new(NowMs, null, "aa")).Codes);
        Assert.Equal("aa", Choose(backups, new(NowMs, 200_000) { PredatesProject = true }).Copy!.Id);
    }

    [Fact]
    public void A_state_from_before_a_purge_gets_no_backup_of_the_later_project()
    {
        var backups = Marked(currentLife: 0, Backup("aa", 100) with { Life = 0 }, Backup("bb", 200) with { Life = 50 });

        Assert.Equal("aa", Choose(backups, new(NowMs, null)).Copy!.Id);
    }

    [Theory]
    [InlineData(10, 0)]
    [InlineData(30, 20)]
    [InlineData(60, 50)]
    public void A_backup_of_an_earlier_release_belongs_to_the_life_in_which_its_instance_was_placed(long generation, long life)
    {
        var old = Backup("aa", 100) with { Generation = generation };

        Assert.Equal(life, new ProjectLives([old, Backup("bb", 200) with { Life = 20 }], _ => 50).LifeOf(old));
    }

    [Fact]
    public void Each_purged_project_of_one_name_keeps_its_own_last_backup()
    {
        var subjects = new BackupSubjects(["shop/0-0"], []) { EmptyFrom = new Dictionary<string, long> { ["shop"] = 50 } };
        StoredBackup[] backups =
        [
            .. new long[] { 0, 0, 20, 20, 50, 50 }.Select((life, index) => Backup($"{index}", index) with { Life = life }),
        ];

        var expired = Retention.Expired("last=1", backups, subjects, DateTimeOffset.FromUnixTimeMilliseconds(NowMs));

        Assert.Equal(["0", "2", "4"], expired.Select(backup => backup.Id).Order());
    }

    [Fact]
    public void The_repository_alone_shows_which_data_a_restore_has_replaced()
    {
        StoredBackup[] backups = [Backup("aa", 100), Backup("bb", 200) with { ReplacedMs = 150_000 }];

        Assert.Equal("bb", Choose(backups, new(NowMs, null)).Copy!.Id);
        Assert.Equal([RestoreCodes.Replaced], Choose(backups, new(NowMs, 160_000)).Codes);
        Assert.Empty(Choose(backups, new(NowMs, 140_000)).Codes);
    }

    [Fact]
    public void An_inconsistent_backup_is_chosen_only_by_its_id_even_if_all_other_data_was_replaced()
    {
        var torn = Backup("bb", 200) with { ReplacedMs = 150_000, IsPointInTime = false };

        Assert.Equal(
            [RestoreCodes.Replaced, RestoreCodes.NewerInconsistent],
            Choose([Backup("aa", 100), torn], new(NowMs, null)).Codes
        );
        Assert.Null(Choose([torn], new(NowMs, null)).Copy);
        Assert.Null(Choose([torn], new(NowMs, 300_000)).Copy);
        Assert.Equal("bb", Choose([torn], new(NowMs, null, "bb")).Copy!.Id);
        Assert.Equal([torn], CopyPolicy.LastGoodBackups([torn], NowMs));
    }

    [Fact]
    public void A_backup_from_the_second_of_the_restore_is_not_taken_for_replaced_data()
    {
        StoredBackup[] backups = [Backup("aa", 150) with { ReplacedMs = 150_300 }];

        Assert.Empty(Choose(backups, new(NowMs, null) { ReplacedMs = [150_300] }).Codes);
    }

    [Theory]
    [InlineData(null, "aa")]
    [InlineData(250_000L, "bb")]
    public void Until_the_next_backup_the_restored_one_is_the_newest(long? atMs, string expected)
    {
        var query = new RestoreQuery(NowMs, atMs) { ReplacedMs = [300_000], LastRestore = new(300_000, new("aa", null)) };

        Assert.Equal(expected, Choose([Backup("aa", 100), Backup("bb", 200)], query).Copy!.Id);
    }

    [Fact]
    public void An_earlier_base_backup_must_reach_the_same_time_in_the_same_series()
    {
        StoredBackup Base(string id, long time, string series, long until) =>
            Backup(id, time) with
            {
                Series = series,
                LogUntil = DateTimeOffset.FromUnixTimeSeconds(until),
            };
        StoredBackup[] backups =
        [
            Base("aa", 100, "own", 900),
            Base("bb", 200, "own", 250),
            Base("cc", 300, "other", 900),
            Base("dd", 400, "own", 900),
        ];

        Assert.Equal("aa@500000", CopyPolicy.ChooseEarlierBase(backups, new("dd", 500_000), NowMs)?.Id);
        Assert.Null(CopyPolicy.ChooseEarlierBase(backups, new("aa", 500_000), NowMs));
    }

    private static StoredBackup Backup(string id, long time) =>
        new(id, "shop/0", "prod", "n1", 1, DateTimeOffset.FromUnixTimeSeconds(time), null);

    private static List<StoredBackup> Marked(long currentLife, params StoredBackup[] backups) =>
        ProjectLives.Mark(backups, "prod", _ => currentLife);

    private static RestoreChoice Choose(IReadOnlyList<StoredBackup> backups, RestoreQuery query) =>
        CopyPolicy.ChooseForRestore(backups, "prod", [], query);
}

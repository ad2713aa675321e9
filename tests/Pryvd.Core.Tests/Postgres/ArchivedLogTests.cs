using Pryvd.Backup;

namespace Pryvd.Tests.Postgres;

public sealed class ArchivedLogTests
{
    private static readonly DateTimeOffset Start = DateTimeOffset.UnixEpoch;

    // Two uploads in each hourly batch, for 20 days.
    private static readonly List<ArchivedLog> Logs =
    [
        .. Enumerable.Range(0, 20 * 48).Select(n => new ArchivedLog($"{n}", "a", $"{n / 2}", Start.AddMinutes(30 * n))),
    ];

    private static readonly List<StoredBackup> Backups = [Backup(day: 1), Backup(day: 10), Backup(day: 18)];

    [Fact]
    public void Cleanup_keeps_exactly_the_log_that_the_offered_restores_need()
    {
        var kept = Logs.Except(ArchivedLog.Expired(Logs, Backups)).ToList();
        Assert.Equal([null, Logs[^1].Time, Logs[^1].Time], Backups.Select(backup => ArchivedLog.EndFor(kept, Backups, backup)));
        Assert.Equal(ArchivedLog.Between(Logs, Backups[1], Logs[^1].Time), kept);
        Assert.Equal(10 * 24, kept.Count);
    }

    [Fact]
    public void A_restore_fetches_the_batches_up_to_the_first_that_ends_after_its_time() =>
        Assert.Equal(
            ["481", "483"],
            ArchivedLog.Between(Logs, Backups[1], Start.AddDays(10).AddMinutes(31)).Select(log => log.Id)
        );

    [Theory]
    [InlineData(50_000L, 3)]
    [InlineData(70_000L, 4)]
    [InlineData(null, 5)]
    public void A_replayed_backup_has_the_version_that_was_deployed_at_its_end(long? atMs, long version)
    {
        const string json = """
            [{"id":"b","hostname":"shop.db/0","time":"1970-01-01T00:00:10Z","tags":["cluster:c","pryvd-series:a","pryvd-version:3@1000"]},
             {"id":"1","hostname":"log","time":"1970-01-01T00:01:20Z","tags":["pryvd-series:a","pryvd-batch:1","pryvd-version:4@60000"]},
             {"id":"2","hostname":"log","time":"1970-01-01T00:02:00Z","tags":["pryvd-series:a","pryvd-batch:2","pryvd-version:5@90000"]},
             {"id":"3","hostname":"log","time":"1970-01-01T00:02:00Z","tags":["pryvd-series:b","pryvd-batch:3","pryvd-version:9@1000"]}]
            """;

        Assert.Equal(version, RecoveryPoint.RollForward(Assert.Single(StoredBackup.ReadAll(json)), atMs).Version);
    }

    [Theory]
    [InlineData(80, 50_000L, "b@50000", 50)]
    [InlineData(80, 200_000L, "b@80000", 200)]
    [InlineData(80, null, "b@80000", 300)]
    [InlineData(90, null, "b@80000", 80)]
    public void An_idle_time_is_restored_from_the_last_upload_only_if_the_backup_reaches_it(
        long upload,
        long? atMs,
        string id,
        long second
    )
    {
        var backup = Backups[0] with
        {
            Id = "b",
            Time = DateTimeOffset.UnixEpoch,
            LogUntil = DateTimeOffset.FromUnixTimeSeconds(80),
        };
        var idle = new Dictionary<string, long>
        {
            [IdleLogs.KeyOf(backup.Series, DateTimeOffset.FromUnixTimeSeconds(upload))] = 300_000,
        };

        var point = RecoveryPoint.RollForward(IdleLogs.Extend(backup, idle), atMs);

        Assert.Equal((id, second), (point.Id, point.Time.ToUnixTimeSeconds()));
    }

    [Fact]
    public void The_log_expires_with_the_last_backup_of_its_series() =>
        Assert.Equal(Logs, ArchivedLog.Expired(Logs, [Backup(day: 30) with { Series = "b" }]));

    [Theory]
    [InlineData("shop.db/0", "a", true)]
    [InlineData("shop/0", "", true)]
    [InlineData("shop.eu/0", "", false)]
    [InlineData("shop.eu.db/0", "a", false)]
    public void A_project_selects_the_backups_of_its_own_database(string subject, string series, bool isSelected) =>
        Assert.Equal(isSelected, (Backup(day: 1) with { Subject = subject, Series = series }).IsSelectedBy("shop"));

    private static StoredBackup Backup(int day) =>
        new($"day{day}", "shop.db/0", "cluster", "n1", 1, Start.AddDays(day), null)
        {
            Series = "a",
            Started = Start.AddDays(day),
        };
}

using Pryvd.Backup;

namespace Pryvd.Tests.Operations;

public sealed class FrequentRetentionTests
{
    private static readonly DateTimeOffset Start = new(2027, 3, 1, 0, 2, 0, TimeSpan.Zero);

    [Fact]
    public void Frequent_backups_stay_few_and_displace_no_nightly_backup()
    {
        var copies = new List<StoredBackup>();
        for (var now = Start; now < Start.AddDays(12); now = now.AddMinutes(4))
        {
            copies.Add(Backup(now) with { IsFrequent = true });
            if (now is { Hour: 3, Minute: 2 })
            {
                copies.Add(Backup(now.AddSeconds(1)));
            }

            if (now.Minute == 2)
            {
                copies = [.. copies.Except(Retention.Expired("last=10", copies, BackupSubjects.Unknown, now.AddSeconds(2)))];
            }

            var times = copies.Where(copy => copy.IsFrequent).Select(copy => now - copy.Time).ToList();
            Assert.InRange(times.Count, 1, 24 + 30);
            if (now > Start.AddDays(1))
            {
                Assert.Equal(15, times.Count(age => age < TimeSpan.FromHours(1)));
                Assert.All(Enumerable.Range(1, 23), hours => Assert.Contains(times, age => (int)age.TotalHours == hours));
            }
        }

        Assert.Equal(10, copies.Count(copy => !copy.IsFrequent));
    }

    [Fact]
    public void The_newest_data_outlives_the_thinning_until_a_newer_backup_exists()
    {
        StoredBackup[] copies = [Backup(Start), Backup(Start.AddHours(1)) with { IsFrequent = true }];
        var torn = Backup(Start.AddHours(2)) with { IsPointInTime = false };

        Assert.Empty(FrequentRetention.Expired([.. copies, torn], Start.AddDays(29)));
        Assert.Equal([copies[1]], FrequentRetention.Expired([.. copies, Backup(Start.AddHours(2))], Start.AddDays(2)));
        Assert.Equal([copies[1]], FrequentRetention.Expired(copies, Start.AddDays(31)));
    }

    private static StoredBackup Backup(DateTimeOffset time) => new($"{time.UtcTicks}", "blog/0", "prod", "n1", 1, time, null);
}

namespace Pryvd.Backup;

/// <summary>
/// All backups of one instance, one user or the cluster state. The retention policy is applied to each series separately.
/// </summary>
internal sealed class BackupSeries
{
    private readonly IReadOnlyList<(string Age, int Count)> _rules;

    /// <summary>
    /// The backups, oldest first. An entry whose backup is null is a placeholder. It counts towards the retention limits like a
    /// real backup, so it can make older backups expire.
    /// </summary>
    private List<(DateTimeOffset Time, StoredBackup? Copy)> _entries;

    /// <param name="rules">The retention policy.</param>
    /// <param name="copies">The backups; at least one.</param>
    /// <param name="placeholders">
    /// The times of backups that belong to another series, and count towards this series' retention limits. Old backups thus
    /// expire even if no new ones are added.
    /// </param>
    public BackupSeries(
        IReadOnlyList<(string Age, int Count)> rules,
        IEnumerable<StoredBackup> copies,
        IEnumerable<DateTimeOffset> placeholders
    )
    {
        _rules = rules;

        // Sort by id as well, so that the order is deterministic. Old backups are dated in whole seconds.
        var ordered = copies.OrderBy(copy => (copy.Time, copy.Millisecond)).ThenBy(copy => copy.Id, StringComparer.Ordinal);
        Newest = ordered.Last();
        _entries =
        [
            .. placeholders
                .Select(time => (Time: time, Copy: (StoredBackup?)null))
                .Concat(ordered.Select(copy => (copy.Time, Copy: (StoredBackup?)copy)))
                .OrderBy(entry => entry.Time),
        ];
    }

    /// <summary>Whether scheduled backups are added to this series of backups.</summary>
    public required bool IsScheduled { get; init; }

    /// <summary>
    /// True if no new backups of this instance or user are being made. The old ones then expire as other backups are added.
    /// </summary>
    public required bool AgesWithOthers { get; init; }

    public required TimeSpan MinAgeOfNewest { get; init; }

    private StoredBackup Newest { get; }

    public void AddScheduled(DateTimeOffset time)
    {
        if (IsScheduled)
        {
            _entries.Insert(_entries.FindLastIndex(entry => entry.Time <= time) + 1, (time, null));
        }
    }

    /// <summary>
    /// Whether the remaining backups are final, so that future scheduled backups cannot make any of them expire.
    /// </summary>
    public bool IsSettled(DateTimeOffset now) =>
        _entries.TrueForAll(entry => entry.Copy is null) || (!IsScheduled && now >= _entries[^1].Time + MinAgeOfNewest);

    /// <summary>
    /// Removes and returns the backups that no retention rule keeps. The rules work as in restic 0.16 and later. For example,
    /// <c>daily=7</c> keeps the newest backup from each of the last seven days that have backups. If fewer than seven days have
    /// backups, the oldest backup is kept too. A backup dated after <paramref name="now"/> was made with a wrong clock, so it is
    /// kept but not counted.
    /// </summary>
    public List<StoredBackup> Thin(DateTimeOffset now)
    {
        var past = _entries.FindLastIndex(entry => entry.Time <= now) + 1;
        var isKept = new bool[_entries.Count];
        isKept.AsSpan(past).Fill(true);
        foreach (var (age, count) in _rules)
        {
            var slots = count;
            long? previous = null;
            for (var index = past - 1; index >= 0 && slots > 0; index--)
            {
                var period = PeriodOf(age, _entries[index].Time) ?? index;
                if (period != previous || index == 0)
                {
                    isKept[index] = true;
                    previous = period;
                    slots--;
                }
            }
        }

        // Keep the newest backup until all older ones have expired, because it is the most useful. Placeholders count towards the
        // retention limits, and could otherwise make it expire first.
        var keepsNewest =
            now - Newest.Time < MinAgeOfNewest
            || (AgesWithOthers && _entries.Where((entry, index) => isKept[index] && entry.Copy is not null).Any());
        var expired = new List<StoredBackup>();
        var kept = new List<(DateTimeOffset, StoredBackup?)>(_entries.Count + 1);
        foreach (var (index, entry) in _entries.Index())
        {
            if (isKept[index] || (keepsNewest && ReferenceEquals(entry.Copy, Newest)))
            {
                kept.Add(entry);
            }
            else if (entry.Copy is not null)
            {
                expired.Add(entry.Copy);
            }
        }

        _entries = kept;
        return expired;
    }

    /// <summary>
    /// Returns the sequence number of the hour, day, week, month or year that contains the given time. Returns null for the
    /// retention rule <c>last</c>, which counts every backup. Weeks start on Monday as in ISO 8601, because .NET's tick 0 is a
    /// Monday.
    /// </summary>
    private static long? PeriodOf(string age, DateTimeOffset time) =>
        age switch
        {
            "hourly" => time.UtcTicks / TimeSpan.TicksPerHour,
            "daily" => time.UtcTicks / TimeSpan.TicksPerDay,
            "weekly" => time.UtcTicks / (7 * TimeSpan.TicksPerDay),
            "monthly" => (time.UtcDateTime.Year * 12) + time.UtcDateTime.Month,
            "yearly" => time.UtcDateTime.Year,
            _ => null,
        };
}

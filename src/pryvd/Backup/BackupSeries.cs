namespace Pryvd.Backup;

/// <summary>The backups of one subject, to which the retention policy is applied.</summary>
internal sealed class BackupSeries
{
    private readonly IReadOnlyList<(string Age, int Count)> _rules;

    /// <summary>Oldest first. An entry without a copy only occupies a slot of the policy.</summary>
    private List<(DateTimeOffset Time, StoredBackup? Copy)> _entries;

    /// <param name="rules">The policy.</param>
    /// <param name="copies">At least one backup.</param>
    /// <param name="successors">Times of other backups. Those after the newest copy count as backups of this series.</param>
    public BackupSeries(
        IReadOnlyList<(string Age, int Count)> rules,
        IEnumerable<StoredBackup> copies,
        IEnumerable<DateTimeOffset> successors
    )
    {
        _rules = rules;

        // Restic stores whole seconds for our backups. The id makes the order of equal times the same in every run.
        var ordered = copies.OrderBy(copy => copy.Time).ThenBy(copy => copy.Id, StringComparer.Ordinal);
        _entries = [.. ordered.Select(copy => (copy.Time, (StoredBackup?)copy))];
        Newest = _entries[^1].Copy!;
        _entries.AddRange(successors.Where(time => time > Newest.Time).Order().Select(time => (time, (StoredBackup?)null)));
    }

    /// <summary>Whether each scheduled backup adds an entry.</summary>
    public required bool IsScheduled { get; init; }

    /// <summary>Whether later entries stand for backups of another series, so this one gets no newer backup.</summary>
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

    /// <summary>Whether later scheduled backups cannot delete anything more.</summary>
    public bool IsSettled(DateTimeOffset now) =>
        _entries.TrueForAll(entry => entry.Copy is null) || (!IsScheduled && now >= _entries[^1].Time + MinAgeOfNewest);

    /// <summary>
    /// Removes and returns the backups that no rule keeps. A rule such as <c>daily=7</c> keeps the newest backup of each of the
    /// last seven days that have one, and the oldest backup while it has slots left, as restic 0.16 and later do.
    /// Backups dated after <paramref name="now"/> come from a wrong clock: they are kept and occupy no slot.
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

        // Backups of other series may displace the newest backup. It is the most useful one, so it goes last.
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
    /// Null for the rule <c>last</c>, for which each backup counts. Tick 0 is a Monday, so weeks are ISO weeks.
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

using Pryvd.Model.Alerts;

namespace Pryvd.Notify;

/// <summary>
/// Tracks how long each alert has been active, as observed by this leader. A gap of less than a minute does not end an alert, so
/// a flapping alert is sent once.
/// </summary>
internal sealed class AlertTracker
{
    /// <summary>
    /// An alert is sent only after it has lasted this long, and resolves only after it has been absent this long.
    /// </summary>
    public static readonly TimeSpan Debounce = TimeSpan.FromMinutes(1);

    private readonly Dictionary<string, TrackedAlert> _all = new(StringComparer.Ordinal);
    private TimeSpan? _startedAt;
    private TimeSpan _now;

    /// <summary>The alerts that are active now and have outlasted the debounce time, outages first.</summary>
    public IReadOnlyList<Notice> Firing { get; private set; } = [];

    /// <summary>Records the current alerts.</summary>
    /// <param name="notices">All current notices. Transient ones are ignored.</param>
    /// <param name="now">Monotonic time.</param>
    public void Update(IEnumerable<Notice> notices, TimeSpan now)
    {
        (_startedAt, _now) = (_startedAt ?? now, now);
        foreach (
            var group in notices
                .Where(notice => !notice.IsTransient && notice.Key.Length <= Notice.MaxKey)
                .GroupBy(notice => notice.Key, StringComparer.Ordinal)
        )
        {
            _all[group.Key] = new TrackedAlert(
                Merge([.. group]),
                _all.TryGetValue(group.Key, out var known) ? known.First : now,
                now
            );
        }

        foreach (var expired in _all.Where(item => now - item.Value.Last >= Debounce).Select(item => item.Key).ToList())
        {
            _all.Remove(expired);
        }

        Firing =
        [
            .. _all
                .Values.Where(tracked => tracked.Last == now && now - tracked.First >= Debounce)
                .Select(tracked => tracked.Notice)
                .OrderByDescending(notice => notice.IsOutage)
                .ThenBy(notice => notice.Kind)
                .ThenBy(notice => notice.Subject, StringComparer.Ordinal),
        ];
    }

    /// <summary>Returns how long the alert has been active.</summary>
    public TimeSpan AgeOf(string key) => _all.TryGetValue(key, out var tracked) ? _now - tracked.First : TimeSpan.Zero;

    /// <summary>
    /// Returns true if the alert has resolved. A new leader returns false until it has observed alerts for the debounce time.
    /// </summary>
    public bool IsResolved(string key) => !_all.ContainsKey(key) && _now - _startedAt >= Debounce;

    private static Notice Merge(IReadOnlyList<Notice> same) =>
        same.Count == 1
            ? same[0]
            : same[0] with
            {
                Text = string.Join(' ', same.Select(notice => notice.Text).Distinct()),
                IsOutage = same.Any(notice => notice.IsOutage),
                Components = [.. same.SelectMany(notice => notice.Components).Distinct()],
            };

    private sealed record TrackedAlert(Notice Notice, TimeSpan First, TimeSpan Last);
}

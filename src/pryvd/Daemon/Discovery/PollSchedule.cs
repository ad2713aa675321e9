using Pryvd.Model;

namespace Pryvd.Discovery;

/// <summary>
/// Decides when each discovery source is polled: one interval after its last poll, or immediately if it is new or its setting
/// changed.
/// </summary>
public sealed class PollSchedule
{
    private readonly Dictionary<string, (long Version, TimeSpan Next)> _nextPoll = new(StringComparer.Ordinal);

    /// <summary>Returns the discovery sources that are due and marks them as polled.</summary>
    public IReadOnlyList<SourceSetting> TakeDue(IEnumerable<SourceSetting> sources, TimeSpan now)
    {
        var due = sources
            .Where(source =>
                !_nextPoll.TryGetValue(source.Name, out var last) || last.Version != source.Version || now >= last.Next
            )
            .ToList();
        due.ForEach(source => _nextPoll[source.Name] = (source.Version, now + TimeSpan.FromMilliseconds(source.IntervalMs)));
        return due;
    }
}

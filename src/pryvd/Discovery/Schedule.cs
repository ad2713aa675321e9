using Pryvd.Model;

namespace Pryvd.Discovery;

/// <summary>
/// Decides when each source is polled: one interval after its last poll, or immediately if it is new or its setting changed.
/// </summary>
public sealed class Schedule
{
    private readonly Dictionary<string, (long Version, TimeSpan Next)> _asked = new(StringComparer.Ordinal);

    /// <summary>Returns the sources that are due and marks them as polled.</summary>
    public IReadOnlyList<SourceSetting> Take(IEnumerable<SourceSetting> sources, TimeSpan now)
    {
        var due = sources.Where(source => !_asked.TryGetValue(source.Name, out var last) || last.Version != source.Version || now >= last.Next).ToList();
        due.ForEach(source => _asked[source.Name] = (source.Version, now + TimeSpan.FromMilliseconds(source.EveryMs)));
        return due;
    }
}

using System.Collections.Concurrent;

namespace Pryvd.Agent.HostInfo;

/// <summary>Per-component counters of starts and checks on this node since the daemon started, for metrics.</summary>
internal sealed class InstanceCounts
{
    /// <summary>
    /// The maximum number of components in a cluster. If nobody collects the metrics, the counters of deleted components stay, so
    /// all counters are reset when this number is reached.
    /// </summary>
    private const int MaxComponents = 1_000;

    private readonly ConcurrentDictionary<string, Count> _counts = new(StringComparer.Ordinal);

    public void Started(string component) => Interlocked.Increment(ref GetOrAdd(component).Starts);

    public void Checked(string component, bool passed)
    {
        var count = GetOrAdd(component);
        Interlocked.Increment(ref passed ? ref count.Passed : ref count.Failed);
    }

    public void RetainOnly(Func<string, bool> exists)
    {
        foreach (var component in _counts.Keys.Where(name => !exists(name)))
        {
            _counts.TryRemove(component, out _);
        }
    }

    public IReadOnlyList<(string Component, long Starts, long Passed, long Failed)> Read() =>
        [
            .. _counts
                .OrderBy(item => item.Key, StringComparer.Ordinal)
                .Select(item => (item.Key, item.Value.Starts, item.Value.Passed, item.Value.Failed)),
        ];

    private Count GetOrAdd(string component)
    {
        if (_counts.TryGetValue(component, out var existing))
        {
            return existing;
        }

        if (_counts.Count >= MaxComponents)
        {
            _counts.Clear();
        }

        return _counts.GetOrAdd(component, _ => new Count());
    }

    private sealed class Count
    {
        public long Starts;
        public long Passed;
        public long Failed;
    }
}

using System.Collections.Concurrent;
using Pryvd.Model;
using Pryvd.Model.Components;
using BackupInterval = Pryv.V1.BackupInterval;

namespace Pryvd.Agent.Runner;

/// <summary>How far this node's frequent backups and archived logs reach. The cluster's log records only backup jobs.</summary>
internal sealed class RecentBackups
{
    private readonly ConcurrentDictionary<InstanceId, (long SavedMs, long RequestedMs)> _all = new();
    private readonly ConcurrentDictionary<string, BackupInterval> _intervals = new(StringComparer.Ordinal);

    /// <summary>The outcome of each instance's last frequent backup that did not fail.</summary>
    public IDictionary<string, BackupInterval> Intervals => _intervals;

    public void SetInterval(InstanceId instance, BackupInterval? interval)
    {
        if (interval is null)
        {
            _intervals.TryRemove($"{instance}", out _);
        }
        else
        {
            _intervals[$"{instance}"] = interval;
        }
    }

    /// <summary>Records that the repository has all writes up to a time.</summary>
    public void Record(InstanceId instance, long dataMs) =>
        _all.AddOrUpdate(instance, (dataMs, 0), (_, known) => (dataMs, known.RequestedMs));

    /// <summary>Asks for a frequent backup with all writes up to a time.</summary>
    public void Request(InstanceId instance, long dataMs) =>
        _all.AddOrUpdate(instance, (0, dataMs), (_, known) => (known.SavedMs, dataMs));

    public bool IsRequested(InstanceId instance) =>
        _all.TryGetValue(instance, out var known) && known.RequestedMs > known.SavedMs;

    /// <summary>Returns the times for the leader, and forgets the instances that no longer exist.</summary>
    public Dictionary<string, long> Report(ClusterState state)
    {
        foreach (var removed in _all.Where(item => state.Running.Assignments.Find(item.Key) is null))
        {
            _all.TryRemove(removed);
        }

        return _all.ToDictionary(item => $"{item.Key}", item => item.Value.SavedMs, StringComparer.Ordinal);
    }
}

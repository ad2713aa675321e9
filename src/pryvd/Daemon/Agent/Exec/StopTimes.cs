using System.Collections.Concurrent;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Exec;

/// <summary>The times to stop that operators have chosen for running containers, in place of those of their specs.</summary>
internal sealed class StopTimes
{
    /// <summary>Covers the wait for the services that stop first. The choice of an interrupted command expires.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(15);

    private readonly ConcurrentDictionary<(InstanceId Instance, long Run), (int GraceMs, Deadline End)> _times = new();

    public void Set(InstanceId instance, long run, int graceMs)
    {
        foreach (var expired in _times.Where(item => item.Value.End.IsExpired))
        {
            _times.TryRemove(expired);
        }

        _times[(instance, run)] = ((int)Math.Clamp(graceMs, 0L, SpecLimits.DayMs), Deadline.In(Lifetime));
    }

    public StopPolicy Apply(InstanceId instance, long run, StopPolicy policy) =>
        _times.TryGetValue((instance, run), out var chosen) && !chosen.End.IsExpired
            ? policy with
            {
                GraceMs = chosen.GraceMs,
            }
            : policy;
}

using Pryvd.Model.Components;

namespace Pryvd.Api;

/// <summary>Remembers why a deploy got no restore point, so that the plan of the next attempt on this node can say so.</summary>
internal sealed class FailedRestorePoints
{
    /// <summary>How long a failure counts for the next attempt.</summary>
    public const long WindowMs = 600_000;

    private readonly Dictionary<InstanceId, (long TimeMs, string Reason)> _failures = [];

    public void Record(InstanceId instance, string reason, long nowMs)
    {
        lock (_failures)
        {
            foreach (var expired in _failures.Where(item => nowMs - item.Value.TimeMs > WindowMs).ToList())
            {
                _failures.Remove(expired.Key);
            }

            _failures[instance] = (nowMs, reason);
        }
    }

    /// <param name="deployedMs">The time of the project's last deploy. Earlier failures belong to that one.</param>
    public string? Find(InstanceId instance, long deployedMs, long nowMs)
    {
        lock (_failures)
        {
            var (timeMs, reason) = _failures.GetValueOrDefault(instance);
            return timeMs > deployedMs && nowMs - timeMs <= WindowMs ? reason : null;
        }
    }
}

using Pryv.V1;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Monitoring;

/// <summary>The disk space of this node's data folders. Measuring reads every inode, so it happens only while a client asks.</summary>
internal sealed class HomeSizes(TimeProvider clock)
{
    /// <summary>Each round is followed by a delay of this many times its duration.</summary>
    private const int DelayFactor = 20;

    private static readonly TimeSpan MinDelay = TimeSpan.FromSeconds(3);

    private readonly Lock _gate = new();
    private readonly Dictionary<InstanceId, long> _bytes = [];
    private readonly long _startedAt = clock.GetTimestamp();
    private Task _round = Task.CompletedTask;
    private TimeSpan _nextRoundAt;

    private TimeSpan Now => clock.GetElapsedTime(_startedAt);

    /// <summary>Adds the known sizes to a reply, and starts the next round if it is due.</summary>
    /// <param name="measure">Returns the bytes of an instance's data folder, or null if it cannot be measured.</param>
    public void AddTo(GetFiguresReply reply, List<InstanceId> homes, Func<InstanceId, Task<long?>> measure)
    {
        var bySubject = reply.Figures.ToDictionary(figures => figures.Subject);
        using var sizes = _gate.EnterScope();
        if (homes.Count > 0 && _round.IsCompleted && Now >= _nextRoundAt)
        {
            _round = Task.Run(() => MeasureAsync(homes, measure));
        }

        reply.IsMeasuring = !_round.IsCompleted;
        _bytes.Keys.Except(homes).ToList().ForEach(gone => _bytes.Remove(gone));
        foreach (var (instance, bytes) in _bytes)
        {
            var subject = $"{MetricHistory.InstancePrefix}{instance}";
            if (!bySubject.TryGetValue(subject, out var figures))
            {
                reply.Figures.Add(figures = new SubjectFigures { Subject = subject });
            }

            figures.SpaceBytes = bytes;
        }
    }

    private async Task MeasureAsync(List<InstanceId> homes, Func<InstanceId, Task<long?>> measure)
    {
        var beganAt = Now;
        foreach (var instance in homes)
        {
            if (await measure(instance) is { } bytes)
            {
                lock (_gate)
                {
                    _bytes[instance] = bytes;
                }
            }
        }

        lock (_gate)
        {
            _nextRoundAt = Now + MinDelay + (DelayFactor * (Now - beganAt));
        }
    }
}

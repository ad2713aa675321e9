using Pryvd.Model.Components;

namespace Pryvd.Agent.Runner;

/// <summary>Detects instances that crash repeatedly, but too slowly to count as a crash loop. An update or a restart resets the count.</summary>
internal sealed class RecentCrashes
{
    public const int Threshold = 5;

    public static readonly TimeSpan Window = TimeSpan.FromMinutes(15);

    private readonly Lock _lock = new();
    private readonly Dictionary<InstanceId, List<Crash>> _crashes = [];

    /// <param name="isLoop">
    /// Whether the crash is part of a crash loop. A loop has its own alert and resets the count, so that no warning remains after
    /// the loop has ended.
    /// </param>
    public void Add(Assignment assignment, DateTimeOffset now, bool isLoop)
    {
        lock (_lock)
        {
            if (isLoop)
            {
                _crashes.Remove(assignment.Instance);
                return;
            }

            foreach (
                var expired in _crashes.Where(entry => now - entry.Value[^1].Time > Window).Select(entry => entry.Key).ToList()
            )
            {
                _crashes.Remove(expired);
            }

            var earlier = _crashes.GetValueOrDefault(assignment.Instance) ?? [];
            _crashes[assignment.Instance] = [.. earlier.TakeLast(Threshold - 1), new Crash(RunOf(assignment), now)];
        }
    }

    public bool AreFrequent(Assignment assignment, DateTimeOffset now)
    {
        lock (_lock)
        {
            return _crashes
                    .GetValueOrDefault(assignment.Instance)
                    ?.Count(crash => crash.Run == RunOf(assignment) && now - crash.Time <= Window) >= Threshold;
        }
    }

    private static (long Generation, long Version, long Restart) RunOf(Assignment assignment) =>
        (assignment.Generation, assignment.RunVersion, assignment.Restart);

    private sealed record Crash((long Generation, long Version, long Restart) Run, DateTimeOffset Time);
}

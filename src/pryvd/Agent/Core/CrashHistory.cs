using System.Collections.Immutable;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Tracks the crashes of an instance under one assignment, to compute the restart backoff and detect crash loops.
/// </summary>
/// <param name="Streak">
/// Number of consecutive crashes. The count is reset when a process stays up for the whole crash loop detection window.
/// </param>
/// <param name="RecentCrashes">Times of the latest crashes within the crash loop detection window, on CLOCK_BOOTTIME.</param>
/// <param name="IsLoop">
/// Whether the instance is in a crash loop. Cleared when a process stays up for the whole crash loop detection window.
/// </param>
/// <param name="NextAtMs">Earliest time of the next start.</param>
public sealed record CrashHistory(int Streak, ImmutableArray<long> RecentCrashes, bool IsLoop, long NextAtMs)
{
    /// <summary>
    /// Number of consecutive starts that never pass a health check, after which an instance counts as being in a crash loop. A
    /// separate limit is needed because each such start takes a long time to fail. The normal limit on crashes per time window
    /// would never be reached.
    /// </summary>
    private const int MaxNeverHealthy = 2;

    public static readonly CrashHistory Empty = new(0, [], false, 0);

    /// <summary>Creates the history of an instance that was already in a crash loop when the daemon restarted.</summary>
    public static CrashHistory Looping(RestartPolicy policy) => new(policy.LoopCrashes, [], true, 0);

    /// <summary>Number of consecutive starts that never passed their health checks.</summary>
    public int NeverHealthy { get; init; }

    /// <summary>Total number of crashes.</summary>
    public int Failures { get; init; }

    /// <summary>Returns the history with one more crash.</summary>
    /// <param name="wasNeverHealthy">Whether the process was stopped because its health checks never passed.</param>
    public CrashHistory Crashed(DriverInstance run, RestartPolicy policy, bool wasNeverHealthy = false)
    {
        var end = run.End!.EndedBootMs;
        var neverHealthy = wasNeverHealthy ? NeverHealthy + 1 : 0;
        var survivedWindow = !wasNeverHealthy && end - run.StartedBootMs >= policy.LoopWindowMs;
        var streak = survivedWindow ? 1 : Streak + 1;
        ImmutableArray<long> recent =
        [
            .. RecentCrashes.Append(end).Where(at => at > end - policy.LoopWindowMs).TakeLast(policy.LoopCrashes),
        ];
        return new CrashHistory(
            streak,
            recent,
            (IsLoop && !survivedWindow) || recent.Length >= policy.LoopCrashes || neverHealthy >= MaxNeverHealthy,
            end + Backoff.Delay(streak, policy.FirstDelayMs, policy.LastDelayMs)
        )
        {
            NeverHealthy = neverHealthy,
            Failures = Failures + 1,
        };
    }

    /// <summary>
    /// How long an instance in a crash loop must run before it counts as healthy again. The duration is the longest interval
    /// between crashes that still counts as a crash loop.
    /// </summary>
    public static int StableAfterMs(RestartPolicy policy) => policy.LoopWindowMs / Math.Max(1, policy.LoopCrashes);
}

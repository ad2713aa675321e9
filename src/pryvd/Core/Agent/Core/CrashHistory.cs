using System.Collections.Immutable;
using Pryvd.Agent.Drivers;
using Pryvd.Model;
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
    /// An instance is in a crash loop after this many starts in a row that never become healthy. Such starts fail so slowly that
    /// they would never reach the normal limit of crashes per time window.
    /// </summary>
    private const int MaxNeverHealthy = 2;

    public static readonly CrashHistory Empty = new(0, [], false, 0);

    /// <summary>Creates the history of an instance that was already in a crash loop when the daemon restarted.</summary>
    public static CrashHistory Looping(RestartPolicy policy) => new(policy.LoopCrashes, [], true, 0);

    /// <summary>Number of slow starts that failed since a process was last healthy.</summary>
    public int NeverHealthy { get; init; }

    /// <summary>Total number of crashes.</summary>
    public int Failures { get; init; }

    /// <summary>Returns the history with one more crash.</summary>
    /// <param name="wasNeverHealthy">Whether the process ended before it was ever healthy.</param>
    public CrashHistory Crashed(DriverInstance run, RestartPolicy policy, bool wasNeverHealthy = false)
    {
        var end = run.End!.EndedBootMs;

        // A program that exits at once is often only waiting for its database, so it gets the normal number of attempts.
        var isSlow = run.End.Cause == RunEndCause.Stopped || end - run.StartedBootMs >= StableAfterMs(policy);
        var neverHealthy = wasNeverHealthy ? NeverHealthy + (isSlow ? 1 : 0) : 0;
        var survivedWindow = !wasNeverHealthy && end - run.StartedBootMs >= policy.LoopWindowMs;
        var streak = survivedWindow ? 1 : Streak + 1;
        ImmutableArray<long> recent =
        [
            .. RecentCrashes.Append(end).Where(at => at > end - policy.LoopWindowMs).TakeLast(policy.LoopCrashes),
        ];
        var neverStarts = neverHealthy >= MaxNeverHealthy || (wasNeverHealthy && streak >= policy.LoopCrashes);
        return new CrashHistory(
            streak,
            recent,
            (IsLoop && !survivedWindow) || recent.Length >= policy.LoopCrashes || neverStarts,
            end + Backoff.Delay(streak, policy.FirstDelayMs, policy.LastDelayMs)
        )
        {
            NeverHealthy = neverHealthy,
            Failures = Failures + 1,
        };
    }

    /// <summary>
    /// How long an instance in a crash loop must run to count as healthy again. This is the loop's time window divided by its
    /// number of crashes.
    /// </summary>
    public static int StableAfterMs(RestartPolicy policy) => policy.LoopWindowMs / Math.Max(1, policy.LoopCrashes);
}

using System.Collections.Immutable;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Tracks the crashes of an instance under one assignment, and derives the backoff and the crash loop state from them (H5).
/// </summary>
/// <param name="Streak">Number of crashes since a run last survived the whole window.</param>
/// <param name="Within">Times of the latest crashes within the window, on CLOCK_BOOTTIME.</param>
/// <param name="IsLoop">Whether the instance is in a crash loop. Cleared when a run survives the whole window.</param>
/// <param name="NextAtMs">Earliest time of the next start.</param>
public sealed record CrashBook(int Streak, ImmutableArray<long> Within, bool IsLoop, long NextAtMs)
{
    /// <summary>
    /// This many consecutive runs that never pass their checks also count as a crash loop. Such runs fail too slowly to reach the
    /// limit within the window.
    /// </summary>
    private const int MostNeverWell = 2;

    public static readonly CrashBook Empty = new(0, [], false, 0);

    /// <summary>The history for a restarted daemon that finds a recorded crash loop.</summary>
    public static CrashBook Looping(RestartPolicy policy) => new(policy.LoopCrashes, [], true, 0);

    /// <summary>Number of consecutive runs that never passed their checks.</summary>
    public int NeverWell { get; init; }

    /// <summary>Total number of crashes.</summary>
    public int Failures { get; init; }

    /// <summary>Returns the history with one more crash.</summary>
    /// <param name="wasNeverWell">Whether the run was stopped because its checks never passed.</param>
    public CrashBook Crashed(DriverInstance run, RestartPolicy policy, bool wasNeverWell = false)
    {
        var end = run.End!.EndedBootMs;
        var neverWell = wasNeverWell ? NeverWell + 1 : 0;
        var lasted = !wasNeverWell && end - run.StartedBootMs >= policy.LoopWindowMs;
        var streak = lasted ? 1 : Streak + 1;
        ImmutableArray<long> within = [.. Within.Append(end).Where(at => at > end - policy.LoopWindowMs).TakeLast(policy.LoopCrashes)];
        return new CrashBook(
            streak, within, (IsLoop && !lasted) || within.Length >= policy.LoopCrashes || neverWell >= MostNeverWell, end + Backoff.Delay(streak, policy.FirstDelayMs, policy.LastDelayMs))
        {
            NeverWell = neverWell,
            Failures = Failures + 1,
        };
    }

    /// <summary>
    /// How long an instance in a crash loop must run before it counts as healthy. Crashes further apart than this would not form
    /// a loop.
    /// </summary>
    public static int CalmMs(RestartPolicy policy) => policy.LoopWindowMs / Math.Max(1, policy.LoopCrashes);
}

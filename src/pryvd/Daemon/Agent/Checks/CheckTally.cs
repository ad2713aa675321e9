using Pryvd.Model.Components;

namespace Pryvd.Agent.Checks;

/// <summary>
/// The status of one health check over time. The status changes only after the configured number of consecutive failures or
/// successes.
/// </summary>
/// <param name="IsHealthy">Null until there is a first result.</param>
/// <param name="Streak">Number of consecutive equal results: positive for successes, negative for failures.</param>
public sealed record CheckTally(bool? IsHealthy, int Streak)
{
    public static readonly CheckTally New = new(null, 0);

    /// <summary>Returns the check's status after one more success or failure has been counted.</summary>
    /// <param name="starting">Whether the instance is within its startup time, during which failures do not count.</param>
    /// <param name="check">The health check's settings, which specify how many consecutive results change the status.</param>
    public CheckTally With(bool passed, bool starting, CheckSpec check)
    {
        if (!passed && starting && IsHealthy is null)
        {
            return New;
        }

        var streak = passed ? Math.Max(0, Streak) + 1 : Math.Min(0, Streak) - 1;
        var isHealthy = IsHealthy;
        if (streak >= check.Successes)
        {
            isHealthy = true;
        }
        else if (-streak >= check.Failures)
        {
            isHealthy = false;
        }

        return new CheckTally(isHealthy, Math.Clamp(streak, -check.Failures, check.Successes));
    }
}

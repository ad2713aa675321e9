using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Checks;

/// <summary>
/// Runs the check that verifies a newly deployed version. Unlike a health check, it ends as soon as it has passed or failed.
/// </summary>
internal static class VersionCheck
{
    /// <returns>The error, or null if the verification passed.</returns>
    public static async Task<string?> RunAsync(CheckSpec check, ProbeTarget target, CancellationToken cancel)
    {
        for (
            var tally = CheckTally.New;
            ;
            await Task.Delay(TimeSpan.FromMilliseconds(check.IntervalMs), TimeProvider.System, cancel)
        )
        {
            try
            {
                var error = await Probes.ProbeAsync(check, target, cancel);
                tally = tally.With(error is null, starting: false, check);
                if (tally.IsHealthy is { } passed)
                {
                    return passed ? null : error;
                }
            }
            catch (DriverException)
            {
                // An unresponsive container engine does not mean that the version is faulty, so the check is retried.
            }
        }
    }
}

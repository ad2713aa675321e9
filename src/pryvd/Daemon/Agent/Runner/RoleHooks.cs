using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Runner;

/// <summary>Applies replica roles by running the component's hooks.</summary>
internal static class RoleHooks
{
    /// <summary>The longest that a normal lease can last. A later expiry shows that shortening the lease has failed.</summary>
    private const long MaxLeaseMs = 3_600_000;

    private static readonly Dictionary<string, string> Stopped = new(StringComparer.Ordinal) { [InstanceVariables.Running] = "" };
    private static readonly Dictionary<string, string> Running = new(StringComparer.Ordinal)
    {
        [InstanceVariables.Running] = "1",
    };

    /// <summary>Copies the replica's data from its primary before a start.</summary>
    /// <returns>An error, or null.</returns>
    public static async Task<string?> FollowAsync(HookRunner hooks, Assignment assignment, CancellationToken cancel) =>
        (await hooks.RunAsync(assignment, HookNames.Follow, Stopped, readsOutput: false, cancel)).Error;

    /// <summary>
    /// Promotes a running replica, or points the replica to a new primary. The lease is set before the replica accepts writes.
    /// </summary>
    /// <returns>An error, or null.</returns>
    public static async Task<string?> ChangeAsync(
        HookRunner hooks,
        IDriver driver,
        AgentEffect.ChangeRole change,
        CancellationToken cancel
    )
    {
        var (run, assignment) = (change.Run, change.Assignment);
        if (assignment.IsLeased && !await TryEnforceLeaseAsync(driver, run, change.LeaseEndBootMs, cancel))
        {
            return "the project restarts to become the primary, because the guard process could not give the running process "
                + "a lease";
        }

        var hook = assignment.Role == InstanceRole.Primary ? HookNames.Promote : HookNames.Follow;
        return (await hooks.RunAsync(assignment, hook, Running, readsOutput: false, cancel)).Error;
    }

    private static async Task<bool> TryEnforceLeaseAsync(
        IDriver driver,
        DriverInstance run,
        long leaseEndBootMs,
        CancellationToken cancel
    )
    {
        try
        {
            await driver.ShortenLeaseAsync(run.Instance, run.Run, leaseEndBootMs, cancel);
            var runs = await driver.ListAsync(cancel);
            return runs.Any(item =>
                item.Instance == run.Instance
                && item.Run == run.Run
                && item is { End: null, LeaseEndBootMs: { } end }
                && end < BootClock.NowMs() + MaxLeaseMs
            );
        }
        catch (DriverException)
        {
            return false;
        }
    }
}

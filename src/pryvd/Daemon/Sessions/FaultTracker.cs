using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Pryv.Consensus.Core;
using Pryv.Consensus.Log;
using Pryvd.Hosting;
using Pryvd.Store;

namespace Pryvd.Sessions;

/// <summary>
/// Tracks unexpected exceptions (bugs) in background tasks. Such an exception does not stop the daemon; only the task that threw
/// it is retried. If the daemon stopped instead, one bad input, such as a component file, could crash each new leader in turn.
/// </summary>
public sealed class FaultTracker(ILogger logger, TimeProvider clock)
{
    /// <summary>A task counts as recovered once it has gone this long without failing.</summary>
    private static readonly TimeSpan ExpiresAfter = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<string, (string Reason, long At)> _last = new(StringComparer.Ordinal);

    /// <summary>The tasks that are currently failing, with the reasons.</summary>
    public IReadOnlyList<(string Work, string Reason)> Active =>
        [
            .. _last
                .Where(item => IsActive(item.Value.At))
                .Select(item => (item.Key, item.Value.Reason))
                .OrderBy(item => item.Key, StringComparer.Ordinal),
        ];

    /// <summary>
    /// Whether the exception affects only the task that threw it. If not, the daemon's entire state may be corrupt.
    /// </summary>
    public static bool IsRecoverable(Exception failure) =>
        failure is not (InvariantException or StoreException or DiskException or LogDamageException or OutOfMemoryException);

    /// <summary>Records that a background task has failed.</summary>
    /// <param name="work">Name of the blocked task, worded to fit in the middle of a sentence.</param>
    /// <param name="failure">The exception. If the same failure keeps recurring, it is logged only once.</param>
    public void Record(string work, Exception failure)
    {
        foreach (var expired in _last.Where(item => !IsActive(item.Value.At)))
        {
            _last.TryRemove(expired);
        }

        var isKnown = _last.TryGetValue(work, out var last) && last.Reason == failure.Message;
        _last[work] = (failure.Message, clock.GetTimestamp());
        if (!isKnown)
        {
            logger.LogError(failure, "An internal error in pryvd blocks {Work}; will retry. Please report this bug", work);
        }
    }

    /// <summary>Runs a periodic task until <paramref name="ended"/> completes, and restarts it after a failure.</summary>
    public Task RunWithRestartAsync(
        PeriodicTask task,
        Task ended,
        CancellationToken stop = default,
        FailurePolicy policy = FailurePolicy.AlertAndRetry
    ) => RunWithRestartAsync(task.Name, () => task.RunAsync(clock, ended, stop), ended, stop, policy);

    /// <summary>Runs a long-lived task until <paramref name="ended"/> completes, and restarts it after a failure.</summary>
    public async Task RunWithRestartAsync(
        string work,
        Func<Task> run,
        Task ended,
        CancellationToken stop = default,
        FailurePolicy policy = FailurePolicy.AlertAndRetry
    )
    {
        while (true)
        {
            try
            {
                await run();
                return;
            }
            catch (Exception failure) when (!ended.IsCompleted && !stop.IsCancellationRequested)
            {
                if (policy == FailurePolicy.LogAndRetryAll)
                {
                    logger.LogError(failure, "An error interrupted {Work}; retrying", work);
                }
                else if (IsRecoverable(failure))
                {
                    Record(work, failure);
                }
                else
                {
                    throw;
                }

                await Task.WhenAny(ended, Task.Delay(RetryDelay, clock, stop));
            }
        }
    }

    private bool IsActive(long at) => clock.GetElapsedTime(at) < ExpiresAfter;
}

/// <summary>The reaction to an exception in a background task.</summary>
public enum FailurePolicy
{
    /// <summary>Raises an alert and retries. A failure of the store or the log, or a broken invariant, stops the daemon instead.</summary>
    AlertAndRetry,

    /// <summary>Logs every failure and retries. This is for tasks that are expected to fail at times, for example on a full disk.</summary>
    LogAndRetryAll,
}

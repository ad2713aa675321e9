using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Pryv.Consensus.Core;
using Pryv.Consensus.Log;
using Pryvd.Hosting;
using Pryvd.Store;

namespace Pryvd.Sessions;

/// <summary>
/// Faults of this program that nobody foresaw. Each holds up only the work that it is in, which is tried again: what one part cannot take, such as
/// somebody's component file, must not end this daemon, and after it each one that leads next.
/// </summary>
public sealed class Faults(ILogger logger, TimeProvider clock)
{
    /// <summary>What has not failed for so long goes on again.</summary>
    private static readonly TimeSpan Lasting = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<string, (string Reason, long At)> _last = new(StringComparer.Ordinal);

    /// <summary>What is held up now, and why.</summary>
    public IReadOnlyList<(string Work, string Reason)> Now => [.. _last.Where(item => IsLasting(item.Value.At)).Select(item => (item.Key, item.Value.Reason)).OrderBy(item => item.Key, StringComparer.Ordinal)];

    /// <summary>Whether only one piece of work has failed. After anything else, nothing that this daemon has can be relied on.</summary>
    public static bool IsOfWork(Exception failure) => failure is not (InvariantException or StoreException or DiskException or LogDamageException or OutOfMemoryException);

    /// <param name="work">What is held up, in the middle of a sentence.</param>
    /// <param name="failure">Logged once for as long as it lasts.</param>
    public void Note(string work, Exception failure)
    {
        foreach (var over in _last.Where(item => !IsLasting(item.Value.At)))
        {
            _last.TryRemove(over);
        }

        var isKnown = _last.TryGetValue(work, out var last) && last.Reason == failure.Message;
        _last[work] = (failure.Message, clock.GetTimestamp());
        if (!isKnown)
        {
            logger.LogError(failure, "A fault in pryvd holds up {Work}, which is tried again. Please report it", work);
        }
    }

    /// <summary>Runs a periodic task until <paramref name="ended"/> completes, and restarts it after a failure.</summary>
    public Task KeepAsync(PeriodicTask task, Task ended, CancellationToken stop = default, FailurePolicy policy = FailurePolicy.AlertAndRetry) =>
        KeepAsync(task.Name, () => task.RunAsync(clock, ended, stop), ended, stop, policy);

    /// <summary>Runs a long-lived task until <paramref name="ended"/> completes, and restarts it after a failure.</summary>
    public async Task KeepAsync(string work, Func<Task> run, Task ended, CancellationToken stop = default, FailurePolicy policy = FailurePolicy.AlertAndRetry)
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
                else if (IsOfWork(failure))
                {
                    Note(work, failure);
                }
                else
                {
                    throw;
                }

                await Task.WhenAny(ended, Task.Delay(Pause, clock, stop));
            }
        }
    }

    private bool IsLasting(long at) => clock.GetElapsedTime(at) < Lasting;
}

/// <summary>What happens when a background task throws.</summary>
public enum FailurePolicy
{
    /// <summary>Raises an alert and retries. A failure of the store or the log, or a broken invariant, stops the daemon instead.</summary>
    AlertAndRetry,

    /// <summary>Logs every failure and retries. This is for tasks that are expected to fail at times, for example on a full disk.</summary>
    LogAndRetryAll,
}

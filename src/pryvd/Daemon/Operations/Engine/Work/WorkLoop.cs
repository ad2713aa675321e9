using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>Polls the local cluster state for tasks that jobs assign to this node, and runs each task to completion.</summary>
internal sealed class WorkLoop(AgentContext context, IReadOnlyList<WorkKind> kinds, BackupWork backups)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan BusyPollInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan CleanupInterval = TimeSpan.FromSeconds(2);

    /// <summary>A longer gap between two cleanups means that the cluster time has jumped or this node was not running.</summary>
    private static readonly TimeSpan MaxCleanupGap = TimeSpan.FromHours(1);

    /// <summary>How often this node writes a timestamp to its data disk to record when the disk was last in use.</summary>
    private const long LastUsedIntervalMs = 60_000;

    private readonly TakeOverRecovery _takeOver = new(context);
    private readonly RestartedProjectMonitor _returned = new(context);
    private readonly CopyCatalog _catalog = CopyCatalog.Create(context.Session);
    private readonly CopyRetention _retention = new(CopyCatalog.Create(context.Session));
    private readonly ConcurrentDictionary<string, string> _lastErrors = new(StringComparer.Ordinal);
    private WorkRunner? _runner;
    private DateTimeOffset _cleanedAt;
    private Task _cleanup = Task.CompletedTask;
    private Task _thawing = Task.CompletedTask;

    private ILogger Log => context.Session.Context.Logger;

    private ClusterState State => context.Session.Store.Read().State;

    /// <summary>
    /// Polls for tasks that jobs assign to this node, until cancelled. Tasks that have started keep running after cancellation.
    /// The loop must not await anything slow, because an instance may stay paused until the next task starts.
    /// </summary>
    public async Task RunAsync(CancellationToken cancel)
    {
        // Reuse the runner when this loop restarts after a failure, so that running job tasks are not started twice.
        var runner = _runner ??= new WorkRunner(kinds, context.Work, Reboot.BootIdentity, FindAsync, Log);
        for (var cleanedAt = 0L; ; )
        {
            var state = State;
            var wanted = JobWork.For(state, context.Self.Node);
            runner.Reconcile(wanted, cancel);
            if (Stopwatch.GetElapsedTime(cleanedAt) > CleanupInterval)
            {
                cleanedAt = Stopwatch.GetTimestamp();
                _takeOver.Poll(cancel);
                _returned.Poll(cancel);
                _cleanup = _cleanup.IsCompleted
                    ? Task.Run(
                        () => TryAsync("Could not clean up the files that operations left on this node", CleanUpAsync, cancel),
                        cancel
                    )
                    : _cleanup;
                _thawing = _thawing.IsCompleted
                    ? Task.Run(
                        () =>
                            TryAsync(
                                "Could not thaw writes that were frozen for a backup (will retry)",
                                stop => ThawAbandonedAsync(wanted, stop),
                                cancel
                            ),
                        cancel
                    )
                    : _thawing;
            }

            await WaitForChangeAsync(state.Jobs, cancel);
        }
    }

    /// <summary>Waits for one poll interval. While any job is open, returns early as soon as a job changes.</summary>
    private async Task WaitForChangeAsync(ImmutableSortedDictionary<long, Job> known, CancellationToken cancel)
    {
        var isBusy = known.Values.Any(job => job.IsOpen);
        for (
            var startedAt = Stopwatch.GetTimestamp();
            ReferenceEquals(State.Jobs, known) && Stopwatch.GetElapsedTime(startedAt) < PollInterval;

        )
        {
            await AlignedDelay.WaitAsync(isBusy ? BusyPollInterval : PollInterval, TimeProvider.System, cancel);
        }
    }

    /// <summary>
    /// Returns the job if it still requests the given task, otherwise null. Before a new task starts, this node catches up with
    /// the leader, because an outdated local state may contain a task that is no longer wanted.
    /// </summary>
    private async Task<Job?> FindAsync(long job, JobWork work) =>
        (context.Work.Find(work.Id) is not null || await context.Session.ReadIndexAsync() is not null)
        && State.Jobs.GetValueOrDefault(job) is { IsOpen: true } found
        && found.Work == work
            ? found
            : null;

    /// <summary>Runs an action and logs each distinct error once. A failed action is retried at the next poll.</summary>
    private async Task TryAsync(string failureText, Func<CancellationToken, Task> work, CancellationToken cancel)
    {
        try
        {
            await work(cancel);
            _lastErrors.TryRemove(failureText, out _);
        }
        catch (Exception failure) when (!cancel.IsCancellationRequested)
        {
            if (_lastErrors.GetValueOrDefault(failureText) != failure.Message)
            {
                Log.LogWarning("{What}: {Reason}", failureText, failure.Message);
            }

            _lastErrors[failureText] = failure.Message;
        }
    }

    private async Task CleanUpAsync(CancellationToken cancel)
    {
        var now = context.Session.Time.Now;
        if (now - _cleanedAt > MaxCleanupGap)
        {
            _retention.RunningSince = now;
        }

        _cleanedAt = now;

        // Record the disk's last-used timestamp only after this node has heard from a leader. Before that, the cluster time is
        // unknown.
        if (context.Session.LeaderSilence is not null && Directory.Exists(context.Self.Paths.Homes))
        {
            context.Session.Context.RecordHomesInUse(now.ToUnixTimeMilliseconds(), LastUsedIntervalMs);
        }

        // Catch up with the cluster state before deleting any data. While this machine was switched off, its data may have become
        // the last remaining copy.
        var copies = _catalog.Scan();
        _retention.Grown = context.StandbyManager.Context.Space.GivingUpHistory;
        var decisions = _retention.Plan(copies, State, now);
        if (decisions.Any(decision => decision.NeedsCurrentState))
        {
            var isCurrent = await context.Session.ReadIndexAsync().WaitAsync(cancel) is not null;
            decisions = isCurrent
                ? _retention.Plan(copies, State, now)
                : [.. decisions.Where(decision => !decision.NeedsCurrentState || decision.Copy.Role == CopyRole.Trash)];
        }

        foreach (var message in _retention.Apply(decisions))
        {
            Log.LogInformation("{Message}", message);
        }

        // Otherwise the next cleanup would see the same shortage, and delete more history than is needed.
        if (
            decisions.Any(decision => decision.Action == RetentionAction.Delete)
            && CopyRetention.IsShortForHistory(context.Self.Paths)
        )
        {
            await Subvolumes.ReclaimAsync(context.Self.Paths.Homes, TimeProvider.System, cancel);
        }

        var remaining = decisions.Count == 0 ? copies : _catalog.Scan();
        context.HistoryMs = remaining
            .Where(copy => copy.Role == CopyRole.History)
            .GroupBy(copy => $"{copy.Instance}")
            .ToDictionary(points => points.Key, points => points.Min(copy => copy.TimeMs));
        context.OrphanedData.All =
        [
            .. CopyRetention.BlockingMounts(decisions),
            .. CopyRetention.LeftBehind(remaining),
            .. StandbyScrubber.Warnings(context.StandbyManager.Context, remaining),
        ];
        MirroredHistory.CleanUp(context.Self.Paths, remaining, context.Session.Context.Logger);
        CopyStore.DeleteStaleRecords(context.Self.Paths);
        CopyStore.DeleteEmptyFolders(context.Self.Paths, State.Running);
        Agent.Images.CacheVolumes.DeleteUnused(context.Self.Paths, context.Self.Node, () => State);
        UserBackups.Prune(context.Self.Paths, State);
        DeleteOutputBefore(context.Self.Paths.Logs, State.Jobs.Keys.FirstOrDefault());
        new Agent.Logs.PurgedOutput(context.Self.Paths, () => State).DeleteAll();
        var idle = State
            .Running.Assignments.On(context.Self.Node)
            .Where(item => item is { HomeMade: true, Spec.KeepsData: true } && JobRules.OpenJobOn(State, item.Instance) is null);
        context.Folders.Markers.Poll([.. idle]).ForEach(message => Log.LogWarning("{Message}", message));
        foreach (var orphan in remaining.Where(copy => copy.Role == CopyRole.Orphaned))
        {
            if (orphan.Instance is { } instance && State.Running.Assignments.Find(instance)?.Node != context.Self.Node)
            {
                context.Folders.Markers.RepairLeft(instance);
            }
        }
    }

    /// <summary>Deletes the log output of old jobs that the cluster no longer keeps in its job history.</summary>
    /// <param name="logs">The folder with the output of everything that runs on this node.</param>
    /// <param name="job">Id of the oldest job whose output is kept.</param>
    internal static void DeleteOutputBefore(string logs, long job)
    {
        foreach (var folder in JobWork.FoldersBefore(job, Directory.EnumerateDirectories(logs)).ToList())
        {
            DirectoryTree.Delete(folder);
        }
    }

    private async Task ThawAbandonedAsync(IEnumerable<(long Job, JobWork Work)> wanted, CancellationToken cancel)
    {
        foreach (var error in await backups.ThawAbandonedAsync(wanted.Select(item => item.Work), cancel))
        {
            Log.LogWarning("{Problem}", error);
        }
    }
}

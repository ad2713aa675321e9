using System.Diagnostics;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Snapshots;
using BackupInterval = Pryv.V1.BackupInterval;

namespace Pryvd.Operations.Work;

/// <summary>Makes the backups that <see cref="FrequentBackupSchedule"/> assigns to this node.</summary>
internal sealed class FrequentBackups(AgentContext context, BackupProcessRunner runner)
{
    private const int MaxParallel = 2;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan WatchInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxSyncDelay = TimeSpan.FromMinutes(1);

    /// <summary>A standby is often away only for a reboot, and the first backup of the live data reads all of it.</summary>
    private static readonly TimeSpan TakeOverDelay = TimeSpan.FromMinutes(1);

    /// <summary>Unchanged files are backed up this often, because each frequent backup expires.</summary>
    private static readonly TimeSpan UnchangedInterval = TimeSpan.FromHours(12);

    private readonly Dictionary<InstanceId, Series> _series = [];

    /// <summary>The guard kills a backup that is cancelled, or whose daemon exits, so restic cannot remove its lock.</summary>
    private volatile bool _mayHaveLeftLock;

    public PeriodicTask Periodic => new("frequent backups", CheckInterval, StartDueAsync) { DelaysFirstRun = true };

    private ClusterState State => context.Session.Store.Read().State;

    private async Task StartDueAsync(CancellationToken cancel)
    {
        var (state, self) = (State, context.Self.Node);
        var own = FrequentBackupSchedule.On(state, self).ToDictionary(item => item.Instance);
        foreach (var (instance, series) in _series.Where(item => item.Value.Work.IsCompleted).ToList())
        {
            var finished = series.Work;
            series.Work = Task.CompletedTask;
            if (!own.ContainsKey(instance))
            {
                _series.Remove(instance);
                context.Backups.SetInterval(instance, null);
                context.Session.Problems.Set(TaskOf(instance), null);
            }

            await finished;
        }

        foreach (var assignment in own.Values.Where(item => !_series.ContainsKey(item.Instance)))
        {
            _series[assignment.Instance] = new Series { Delay = FirstDelayOf(state, assignment) };
            _mayHaveLeftLock = true;
        }

        foreach (var assignment in own.Values)
        {
            var series = _series[assignment.Instance];
            if (series is { Declined: > 0, Work.IsCompleted: true } && !FrequentBackupSchedule.IsOptional(state, assignment.Spec))
            {
                (series.Declined, series.Delay) = (0, FirstDelayOf(state, assignment));
                context.Backups.SetInterval(assignment.Instance, null);
            }

            WarnIfOverdue(state, assignment, series);
        }

        var mustYield = FailoverPriority.IsAnyStartingOn(state, self, context.Session.Time.NowMs);
        var due = _series
            .Where(item =>
                IsDue(item.Key, item.Value, mustYield)
                && own.TryGetValue(item.Key, out var assignment)
                && IsReady(state, assignment)
            )
            .Where(item => JobRules.OpenJobOn(state, item.Key)?.Work?.Node != self)
            .OrderBy(item => item.Value.BeganAt)
            .Take(MaxParallel - _series.Values.Count(series => !series.Work.IsCompleted));
        foreach (var (instance, series) in due.ToList())
        {
            series.Work = Task.Run(() => RunAsync(own[instance], series, cancel), cancel);
        }

        if (_mayHaveLeftLock && !mustYield)
        {
            _mayHaveLeftLock = false;
            await UnlockAsync(cancel);
        }
    }

    private TimeSpan FirstDelayOf(ClusterState state, Assignment assignment)
    {
        if (FrequentBackupSchedule.IsOptional(state, assignment.Spec))
        {
            return FrequentBackupSchedule.FirstDelay(state, assignment.Instance, context.Session.Time.NowMs);
        }

        var takesOver =
            assignment.Node == context.Self.Node && assignment.Standby is not null && Standbys.IsContinuous(assignment.Spec);
        return takesOver ? TakeOverDelay : TimeSpan.Zero;
    }

    /// <summary>Each change of the standby makes a backup due, which would slow down the start that has caused that change.</summary>
    private bool IsDue(InstanceId instance, Series series, bool mustYield) =>
        (series.IsDue && !mustYield)
        || (series is { Work.IsCompleted: true, Failures: 0 } && context.Backups.IsRequested(instance));

    /// <summary>Covers the backups that never fail, because they do not start or do not end.</summary>
    private void WarnIfOverdue(ClusterState state, Assignment assignment, Series series)
    {
        var job = JobRules.OpenJobOn(state, assignment.Instance);
        if (series.Declined > 0 || !state.Running.IsServing(assignment) || job?.Work?.Action == Model.Jobs.JobWork.Save)
        {
            series.Current = (Stopwatch.GetTimestamp(), series.Current.Delay);
        }
        else if (FrequentBackupSchedule.IsOverdue(Stopwatch.GetElapsedTime(series.Current.At), series.Current.Delay))
        {
            var cause = job is null ? "no backup has finished since" : $"job {job.Id} ({job.Kind}) is using the data";
            var minutes = (int)Stopwatch.GetElapsedTime(series.Current.At).TotalMinutes;
            Warn(assignment.Instance, $"the saved files are more than {minutes} minutes old, and {cause}");
        }
    }

    private void Warn(InstanceId instance, string detail) =>
        context.Session.Problems.Set(
            TaskOf(instance),
            new NodeWarning(NodeWarningKind.FrequentBackupFailed, $"{instance}") { Detail = detail }
        );

    private static string TaskOf(InstanceId instance) => $"frequent backup of {instance}";

    /// <summary>A job may replace or rename the data, so a backup neither starts nor continues to read it during a job.</summary>
    private bool IsReady(ClusterState state, Assignment assignment) =>
        state.Running.Assignments.Find(assignment.Instance) is { } current
        && (current.Node, current.Standby) == (assignment.Node, assignment.Standby)
        && (
            current.Node == context.Self.Node
                ? JobRules.OpenJobOn(state, current.Instance) is null
                    && state.Running.StatusOf(current)?.State != InstanceState.DataLost
                : StandbySchedule.MayCopy(state, current)
                    && CopyPolicy.IsCurrent(current, context.Standbys.Find(current.Instance))
        );

    private async Task RunAsync(Assignment assignment, Series series, CancellationToken cancel)
    {
        var (instance, isLive) = (assignment.Instance, assignment.Node == context.Self.Node);
        series.BeganAt = Stopwatch.GetTimestamp();
        var previousMs = series.SavedMs;
        var dataMs = isLive ? context.Session.Time.NowMs : context.Standbys.Find(instance)?.SnapshotTimeMs ?? 0;
        try
        {
            var place = SourceStates.CreateForBackup(context.Self.Paths, instance);
            using var placeLock = place.TryLock() ?? throw new IOException("the previous backup is still running");
            place.DeleteReferences();
            DurableFile.CreateFolder(Path.GetDirectoryName(place.References)!);
            DurableFile.CreateFolder(place.References);
            var request = runner.CreateSaveRequest(assignment);
            var cache = SourceStates.CreateBackupCache(context.Self.Paths, instance);
            using var cacheLock = cache.TryLock() ?? throw new OperationCanceledException();
            request = request with
            {
                Tags = [.. request.Tags, StoredBackup.FrequentTag],
                CacheFolder = cache.References,
                CacheManifest = cache.ManifestFile,
                SkipsUnchanged = await MaySkipAsync(assignment, series, cancel),
            };
            await (
                isLive
                    ? SaveHomeAsync(assignment, request, place, series, cancel)
                    : SaveStandbyAsync(assignment, request, place, series, cancel)
            );
            cache.RenewReferences();
            (series.Failures, series.Declined) = (0, 0);
            context.Backups.Record(instance, dataMs);
            series.Current = (series.BeganAt, DelayOf(series, isLive));
            context.Backups.SetInterval(
                instance,
                new BackupInterval
                {
                    IntervalMs = (long)series.Current.Delay.TotalMilliseconds,
                    UnchangedSinceMs = series.SavedMs == previousMs ? previousMs : 0,
                }
            );
            context.Session.Problems.Set(TaskOf(instance), null);
        }
        catch (BackupDeclinedException declined)
        {
            (series.Failures, series.SavedMs) = (0, 0);
            series.Delay = Stopwatch.GetElapsedTime(series.BeganAt) + FrequentBackupSchedule.DelayWhenDeclined(++series.Declined);
            context.Backups.SetInterval(instance, new BackupInterval { Obstacle = declined.Message });
            context.Session.Problems.Set(TaskOf(instance), null);
            return;
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            (series.Delay, series.SavedMs) = (TimeSpan.Zero, 0);
            return;
        }
        catch (Exception failure)
            when (failure is WorkException or ResticException or IOException or DriverException or RpcException)
        {
            series.SavedMs = 0;

            // A single attempt can fail because the instance restarts or the repository is being pruned.
            if (++series.Failures > 1)
            {
                Warn(instance, failure.Message);
            }

            context.Session.Context.Logger.LogWarning(
                "The frequent backup of {Instance} failed: {Reason}",
                instance,
                failure.Message
            );
        }

        series.Delay = DelayOf(series, isLive);
        if (series.Failures == 0)
        {
            series.LastDuration = Stopwatch.GetElapsedTime(series.BeganAt);
        }
    }

    /// <summary>An attempt that is slower than the last backup may only have waited for the repository.</summary>
    private static TimeSpan DelayOf(Series series, bool isLive) =>
        FrequentBackupSchedule.Delay(
            new[] { Stopwatch.GetElapsedTime(series.BeganAt), series.LastDuration }.Min(),
            series.Failures,
            disturbs: isLive || series.DelaysSyncs
        );

    private async Task SaveHomeAsync(
        Assignment assignment,
        BackupTaskSpec request,
        SourceState place,
        Series series,
        CancellationToken cancel
    )
    {
        if (assignment.Spec.Hooks.ContainsKey(HookNames.Freeze))
        {
            throw new WorkException(
                "its standby is not in sync, and with the hook 'freeze' only 'pryvd backup create' reads the live data"
            );
        }

        var paths = context.Self.Paths;
        var home = paths.Home(assignment.Instance);
        if (HomeFolders.FindDataError(assignment, home) is { } lost)
        {
            throw new WorkException(lost);
        }

        var isOptional = FrequentBackupSchedule.IsOptional(State, assignment.Spec);
        var pauseLimit = TimeSpan.FromMilliseconds(State.Settings.PauseLimitMs);
        var hooks = new SaveHooks($"{assignment.Instance}", paths.Data, Before: null)
        {
            PauseLimit = isOptional ? new[] { pauseLimit, FrequentBackupSchedule.OptionalPauseLimit }.Min() : pauseLimit,
        };
        request = request with
        {
            Beside = place.Clones,
            Before = paths.LastBackupInfo(assignment.Instance),
            IsWritten = true,
            RequiresCache = isOptional,
        };
        var beganMs = context.Session.Time.NowMs;
        if (await SaveWhileReadyAsync(assignment, new PreparedBackup(home, request) { Hooks = hooks }, cancel))
        {
            (series.Saved, series.SavedMs) = (null, beganMs);
        }
    }

    private async Task SaveStandbyAsync(
        Assignment assignment,
        BackupTaskSpec request,
        SourceState place,
        Series series,
        CancellationToken cancel
    )
    {
        using var standby = await context.StandbyManager.OpenStandbyAsync(assignment.Instance, cancel, needsDisk: false);
        if (standby is not { IsUpToDate: true, Version: { } version })
        {
            throw new OperationCanceledException();
        }

        if (
            IsRecent(series)
            && series.Saved is { } saved
            && (saved == version || (request.SkipsUnchanged && saved.ContentId == version.ContentId))
        )
        {
            return;
        }

        _ = HomeMarker.Read(standby.Folder) ?? throw new WorkException("the data folder has lost its marker file");
        request = request with { DataTimeMs = version.TimeMs, SkipsUnchanged = false };
        if (standby.DelaysRounds && await Task.Run(() => Subvolumes.TrySnapshot(standby.Folder, place.CurrentSnapshot), cancel))
        {
            standby.Dispose();
            series.DelaysSyncs = false;
            await RunProcessAsync(new PreparedBackup(place.CurrentSnapshot, request), cancel);
        }
        else
        {
            // The trees of a standby have different inodes, so each is compared with its own backup.
            var parent = context.Self.Paths.LastBackupId(request.Subject, standby.Name);
            var backup = new PreparedBackup(standby.Folder, request with { ParentFile = parent, CacheFolder = null });
            series.DelaysSyncs = standby.DelaysRounds;
            await (
                standby.DelaysRounds
                    ? SaveWhileSyncsWaitAsync(assignment, backup, cancel)
                    : standby.ReadAsync(unchanged => SaveWhileReadyAsync(assignment, backup, unchanged), cancel)
            );
        }

        (series.Saved, series.SavedMs) = (version, context.Session.Time.NowMs);
    }

    private async Task SaveWhileSyncsWaitAsync(Assignment assignment, PreparedBackup backup, CancellationToken cancel)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(MaxSyncDelay);
        try
        {
            await SaveWhileReadyAsync(assignment, backup, limit.Token);
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested && !cancel.IsCancellationRequested)
        {
            throw new WorkException(
                "it was stopped after a minute, because the standby is not synced while a backup reads it. With "
                    + "'standby: continuous', backups read a snapshot instead"
            );
        }
    }

    private bool IsRecent(Series series) =>
        series.SavedMs > RecordedBackups.DoubtedUntilMs(State)
        && Math.Abs(context.Session.Time.NowMs - series.SavedMs) < UnchangedInterval.TotalMilliseconds;

    /// <summary>Beside a busy database, unchanged files are backed up too, because a restore replays the database to their time.</summary>
    private async Task<bool> MaySkipAsync(Assignment assignment, Series series, CancellationToken cancel)
    {
        if (!IsRecent(series) || context.Backups.IsRequested(assignment.Instance))
        {
            return false;
        }

        var databases = FrequentBackupSchedule.ArchivedDatabases(State, assignment.Instance.Component).ToList();
        var saved = DateTimeOffset.FromUnixTimeMilliseconds(series.Saved?.TimeMs ?? series.SavedMs);
        return databases.Count == 0
            || !await new LogArchive(await runner.OpenForDaemonAsync(cancel)).HasGrownAsync(databases, saved, cancel);
    }

    /// <exception cref="OperationCanceledException">A job needs the data.</exception>
    private async Task<bool> SaveWhileReadyAsync(Assignment assignment, PreparedBackup backup, CancellationToken cancel)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var saving = RunProcessAsync(backup, stop.Token);
        while (!saving.IsCompleted && IsReady(State, assignment))
        {
            await Task.WhenAny(saving, Task.Delay(WatchInterval, TimeProvider.System, CancellationToken.None));
        }

        await stop.CancelAsync();
        await ((Task)saving).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!saving.IsCompletedSuccessfully && saving.Exception?.InnerException is not BackupDeclinedException)
        {
            _mayHaveLeftLock = true;
        }

        return await saving;
    }

    private async Task UnlockAsync(CancellationToken cancel)
    {
        try
        {
            await new Restic(await runner.OpenForDaemonAsync(cancel)).TryUnlockAsync().WaitAsync(cancel);
        }
        catch (Exception failure) when (failure is WorkException or RpcException)
        {
            context.Session.Context.Logger.LogDebug("Stale backup locks were not removed: {Reason}", failure.Message);
        }
    }

    /// <returns>False if the files were unchanged, and no backup was needed.</returns>
    private async Task<bool> RunProcessAsync(PreparedBackup backup, CancellationToken cancel) =>
        await runner.RunAttachedAsync(backup, cancel) is not null;

    /// <summary>The backups of one instance. Times are timestamps of <see cref="Stopwatch"/>.</summary>
    private sealed class Series
    {
        public Task Work { get; set; } = Task.CompletedTask;

        public long BeganAt { get; set; } = Stopwatch.GetTimestamp();

        /// <summary>When the repository last had the current files, and the delay that followed.</summary>
        public (long At, TimeSpan Delay) Current { get; set; } = (Stopwatch.GetTimestamp(), TimeSpan.Zero);

        public TimeSpan Delay { get; set; }

        public int Failures { get; set; }

        /// <summary>The number of optional backups in a row that were too expensive.</summary>
        public int Declined { get; set; }

        /// <summary>How long the last successful backup took.</summary>
        public TimeSpan LastDuration { get; set; }

        public bool DelaysSyncs { get; set; }

        public StandbyVersion? Saved { get; set; }

        /// <summary>The cluster time of the last backup, or 0 if an attempt has failed since.</summary>
        public long SavedMs { get; set; }

        public bool IsDue => Work.IsCompleted && Stopwatch.GetElapsedTime(BeganAt) >= Delay;
    }
}

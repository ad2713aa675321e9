using System.Diagnostics;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.HostInfo;
using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Snapshots;

namespace Pryvd.Operations.Work;

/// <summary>Makes the backups that <see cref="FrequentBackupSchedule"/> assigns to this node, and thins them.</summary>
internal sealed class FrequentBackups(AgentContext context, BackupProcessRunner runner)
{
    private const int MaxParallel = 2;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan WatchInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxRunTime = TimeSpan.FromDays(20);
    private static readonly TimeSpan ThinInterval = TimeSpan.FromHours(1);
    private static readonly TimeSpan ThinLockTimeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan MaxSyncDelay = TimeSpan.FromMinutes(1);

    /// <summary>Unchanged files are backed up this often, because each frequent backup expires.</summary>
    private static readonly TimeSpan UnchangedInterval = TimeSpan.FromHours(12);

    private readonly Dictionary<InstanceId, Series> _series = [];

    /// <summary>Thinning reads the records of all backups, so a node does it once for all instances.</summary>
    private long _thinnedAt = Stopwatch.GetTimestamp();

    public PeriodicTask Periodic => new("frequent backups", CheckInterval, StartDueAsync) { DelaysFirstRun = true };

    private ClusterState State => context.Session.Store.Read().State;

    private async Task StartDueAsync(CancellationToken cancel)
    {
        var (state, self) = (State, context.Self.Node);
        var own = state
            .Running.Assignments.All.Where(item => item.Node == self || item.Standby == self)
            .Where(item => FrequentBackupSchedule.NodeOf(state, item) == self)
            .ToDictionary(item => item.Instance);
        foreach (var (instance, series) in _series.Where(item => item.Value.Work.IsCompleted).ToList())
        {
            var finished = series.Work;
            series.Work = Task.CompletedTask;
            if (!own.ContainsKey(instance))
            {
                _series.Remove(instance);
                context.Session.Problems.Set(TaskOf(instance), null);
            }

            await finished;
        }

        foreach (var assignment in own.Values.Where(item => !_series.ContainsKey(item.Instance)))
        {
            _series[assignment.Instance] = new Series();
        }

        var due = _series
            .Where(item =>
                IsDue(item.Key, item.Value) && own.TryGetValue(item.Key, out var assignment) && IsReady(state, assignment)
            )
            .OrderBy(item => item.Value.BeganAt)
            .Take(MaxParallel - _series.Values.Count(series => !series.Work.IsCompleted));
        foreach (var (instance, series) in due.ToList())
        {
            series.Work = Task.Run(() => RunAsync(own[instance], series, cancel), cancel);
        }
    }

    private bool IsDue(InstanceId instance, Series series) =>
        series.IsDue || (series is { Work.IsCompleted: true, Failures: 0 } && context.Backups.IsRequested(instance));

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
        var dataMs = isLive ? context.Session.Time.NowMs : context.Standbys.Find(instance)?.SnapshotTimeMs ?? 0;
        try
        {
            using var storage = await context.Storage.UseAsync(instance.Component, cancel);
            var place = SourceStates.CreateForBackup(context.Self.Paths, instance);
            using var placeLock = place.TryLock() ?? throw new IOException("the previous backup is still running");
            place.DeleteReferences();
            DurableFile.CreateFolder(Path.GetDirectoryName(place.References)!);
            DurableFile.CreateFolder(place.References);
            var request = runner.CreateSaveRequest(assignment);
            request = request with { Tags = [.. request.Tags, StoredBackup.FrequentTag] };
            await (
                isLive
                    ? SaveHomeAsync(assignment, request, place, cancel)
                    : SaveStandbyAsync(assignment, request, place, series, cancel)
            );
            series.Failures = 0;
            context.Backups.Record(instance, dataMs);
            context.Session.Problems.Set(TaskOf(instance), null);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            series.Delay = TimeSpan.Zero;
            return;
        }
        catch (Exception failure) when (failure is WorkException or IOException or DriverException or RpcException)
        {
            // A single attempt can fail because the instance restarts or the repository is being pruned.
            if (++series.Failures > 1)
            {
                context.Session.Problems.Set(
                    TaskOf(instance),
                    new NodeWarning(NodeWarningKind.FrequentBackupFailed, $"{instance}") { Detail = failure.Message }
                );
            }

            context.Session.Context.Logger.LogWarning(
                "The frequent backup of {Instance} failed: {Reason}",
                instance,
                failure.Message
            );
        }

        var took = Stopwatch.GetElapsedTime(series.BeganAt);
        series.Delay = FrequentBackupSchedule.Delay(took, series.Failures, disturbs: isLive || series.DelaysSyncs);
        var thinnedAt = Interlocked.Read(ref _thinnedAt);
        if (
            series.Failures == 0
            && Stopwatch.GetElapsedTime(thinnedAt) > ThinInterval
            && Interlocked.CompareExchange(ref _thinnedAt, Stopwatch.GetTimestamp(), thinnedAt) == thinnedAt
        )
        {
            await ThinAsync(cancel);
        }
    }

    private async Task SaveHomeAsync(Assignment assignment, BackupTaskSpec request, SourceState place, CancellationToken cancel)
    {
        var paths = context.Self.Paths;
        var home = paths.Home(assignment.Instance);
        if (HomeFolders.FindDataError(assignment, home) is { } lost)
        {
            throw new WorkException(lost);
        }

        var hooks = new SaveHooks($"{assignment.Instance}", paths.Data, Before: null)
        {
            PauseLimit = TimeSpan.FromMilliseconds(State.Settings.PauseLimitMs),
        };
        request = request with { Beside = place.Clones, Before = paths.LastBackupInfo(assignment.Instance), IsWritten = true };
        await SaveWhileReadyAsync(assignment, new PreparedBackup(home, request) { Hooks = hooks }, cancel);
    }

    private async Task SaveStandbyAsync(
        Assignment assignment,
        BackupTaskSpec request,
        SourceState place,
        Series series,
        CancellationToken cancel
    )
    {
        var standby = new StandbyFolder(context.Self.Paths.Standby(assignment.Instance));
        CompleteCopy complete;
        bool isSnapshot;
        using (await context.UserLocks.EnterAsync(assignment.Instance, StandbyScheduler.LockKey, cancel))
        {
            complete = standby.Complete is { Job: 0 } current ? current : throw new OperationCanceledException();
            if (IsSaved(assignment, complete, series))
            {
                return;
            }

            var tree = standby.TreeOf(complete.Tree);
            request = request with { DataTimeMs = complete.MomentMs };
            isSnapshot = await Task.Run(() => Subvolumes.TrySnapshot(tree, place.CurrentSnapshot), cancel);
            series.DelaysSyncs = !isSnapshot;
            if (!isSnapshot)
            {
                // The trees have different inodes, so each is compared with its own backup.
                request = request with { ParentFile = context.Self.Paths.LastBackupId(request.Subject, complete.Tree) };
                await SaveWhileSyncsWaitAsync(assignment, new PreparedBackup(tree, request), cancel);
            }
        }

        if (isSnapshot)
        {
            await RunProcessAsync(new PreparedBackup(place.CurrentSnapshot, request), cancel);
        }

        (series.Saved, series.SavedAt) = (complete, Stopwatch.GetTimestamp());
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

    /// <summary>Beside a database, unchanged files are backed up too, because a restore replays the database to their time.</summary>
    private bool IsSaved(Assignment assignment, CompleteCopy complete, Series series) =>
        series.Saved is { } saved
        && Stopwatch.GetElapsedTime(series.SavedAt) < UnchangedInterval
        && (
            saved.MomentMs == complete.MomentMs
            || (
                saved.Content == complete.Content
                && !FrequentBackupSchedule.HasArchivedDatabase(State, assignment.Instance.Component)
            )
        );

    /// <exception cref="OperationCanceledException">A job needs the data.</exception>
    private async Task SaveWhileReadyAsync(Assignment assignment, PreparedBackup backup, CancellationToken cancel)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var saving = RunProcessAsync(backup, stop.Token);
        while (!saving.IsCompleted && IsReady(State, assignment))
        {
            await Task.WhenAny(saving, Task.Delay(WatchInterval, TimeProvider.System, CancellationToken.None));
        }

        await stop.CancelAsync();
        await saving;
    }

    /// <summary>A failure is harmless, because the cleanup after a scheduled backup removes the same backups and reports failures.</summary>
    private async Task ThinAsync(CancellationToken cancel)
    {
        var request = new BackupTaskSpec
        {
            Action = BackupTaskSpec.Thin,
            Cluster = BackupLocations.NameOf(State.Cluster!),
            LockTimeout = ThinLockTimeout,
        };
        try
        {
            await RunProcessAsync(new PreparedBackup("/", request), cancel);
        }
        catch (Exception failure) when (failure is WorkException or DriverException or RpcException)
        {
            context.Session.Context.Logger.LogInformation("The frequent backups were not thinned: {Reason}", failure.Message);
        }
    }

    private async Task RunProcessAsync(PreparedBackup backup, CancellationToken cancel)
    {
        var (command, variables) = await runner.BuildCommandAsync(backup.Request, cancel);
        var environment = new Dictionary<string, string>(variables, StringComparer.Ordinal)
        {
            ["PATH"] = HostCommand.SearchPath,
            ["HOME"] = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile),
        };
        if (backup.Hooks?.ToVariable() is var (name, value))
        {
            environment[name] = value;
        }

        var end = await new BoundedCommand(command, environment, backup.Folder)
        {
            Driver = context.Driver,
            Timeout = MaxRunTime,
            MaxOutput = 1 << 20,
            IncludesStderr = true,
        }.RunAsync(cancel);
        if (end.ExitCode != 0)
        {
            throw new WorkException(end.LastLine.Length > 0 ? end.LastLine : "its process was killed");
        }
    }

    /// <summary>The backups of one instance. Times are timestamps of <see cref="Stopwatch"/>.</summary>
    private sealed class Series
    {
        public Task Work { get; set; } = Task.CompletedTask;

        public long BeganAt { get; set; }

        public TimeSpan Delay { get; set; }

        public int Failures { get; set; }

        public bool DelaysSyncs { get; set; }

        public CompleteCopy? Saved { get; set; }

        public long SavedAt { get; set; }

        public bool IsDue => Work.IsCompleted && Stopwatch.GetElapsedTime(BeganAt) >= Delay;
    }
}

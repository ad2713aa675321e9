using System.Collections.Concurrent;
using System.Diagnostics;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Internal.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>
/// Periodically syncs the standby copies that this node stores for other nodes' instances. The syncs are not written to the Raft
/// log; this node reports the time of each one to the leader.
/// </summary>
internal sealed class StandbyScheduler(AgentContext context)
{
    /// <summary>
    /// The lock key for a whole instance, as opposed to one user's data. The lock is held while the standby copy is synced or
    /// used by a job.
    /// </summary>
    public const string LockKey = "";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>The most recent update of each instance's standby copy, and when it started.</summary>
    private readonly Dictionary<InstanceId, LatestRound> _rounds = [];

    private readonly StandbyHistory _history = new(context);
    private readonly ConcurrentDictionary<InstanceId, MirroredStandby> _mirrors = new();

    private ClusterState State => context.Session.Store.Read().State;

    private AgentPaths Paths => context.Self.Paths;

    /// <summary>
    /// Runs the refresh loop until cancelled. An interrupted refresh leaves the last complete standby unchanged.
    /// </summary>
    public async Task RunAsync(CancellationToken cancel)
    {
        for (HashSet<InstanceId>? previous = null; ; )
        {
            var state = State;
            var standbys = state.Running.Assignments.StandbysOn(context.Self.Node).ToList();
            foreach (var assignment in standbys)
            {
                if (previous?.Contains(assignment.Instance) != true)
                {
                    // Report any standby copy that already exists on this node. It may date from before a daemon restart, or from
                    // before the instance was removed and added again.
                    Report(assignment.Instance, "");
                }
            }

            // These tasks are listed first, so that one that ends during the decisions below is not missed.
            var pending = PendingTasks().ToList();
            StartRounds(state, standbys, cancel);

            foreach (
                var assignment in state
                    .Running.Assignments.On(context.Self.Node)
                    .Where(assignment => assignment.Spec.EffectiveUpdatePolicy.RollsBackData)
            )
            {
                ReportLocalStandby(assignment.Instance);
            }

            previous = [.. standbys.Select(assignment => assignment.Instance)];
            foreach (
                var (instance, _) in _rounds.Where(item => !previous.Contains(item.Key) && item.Value.Watch.IsCompleted).ToList()
            )
            {
                _rounds.Remove(instance, out var ended);
                _mirrors.TryRemove(instance, out _);
                context.Standbys.TakeLastRoundRequest(instance)?.TrySetResult("the standby has ended");
                ended!.StopWatch.Dispose();
            }

            await Task.WhenAny([
                AlignedDelay.WaitAsync(PollInterval, context.Session.Clock, cancel),
                .. pending,
                .. PendingTasks(),
            ]);
            cancel.ThrowIfCancellationRequested();
        }
    }

    private IEnumerable<Task> PendingTasks() =>
        _rounds.Values.SelectMany(latest => new[] { latest.Round, latest.Watch }).Where(task => !task.IsCompleted);

    /// <summary>
    /// Reports the standby folder that remains on this node after its instance moved here. The folder may still contain the
    /// snapshot from before an update.
    /// </summary>
    private void ReportLocalStandby(InstanceId instance)
    {
        if (Directory.Exists(Paths.Standby(instance)))
        {
            Report(instance, "");
        }
        else
        {
            context.Standbys.Remove(instance);
        }
    }

    private void StartRounds(ClusterState state, List<Assignment> standbys, CancellationToken cancel)
    {
        foreach (var assignment in standbys.Where(IsIdle))
        {
            if (context.Standbys.TakeLastRoundRequest(assignment.Instance) is { } request)
            {
                Start(assignment, isUrgent: false, request, cancel);
            }
        }

        var due = standbys.Where(IsIdle).Select(assignment => DueRoundOf(state, assignment)).OfType<DueRound>();
        var running = _rounds.Count(latest => !latest.Value.Round.IsCompleted && !_mirrors.ContainsKey(latest.Key));
        foreach (var round in StandbySchedule.Choose(due, running).ToList())
        {
            Start(round.Assignment, round.IsUrgent, lastRound: null, cancel);
        }
    }

    private bool IsIdle(Assignment assignment) =>
        !_rounds.TryGetValue(assignment.Instance, out var latest) || latest.Round.IsCompleted;

    private RoundEnd LatestEnd(InstanceId instance) =>
        _rounds.TryGetValue(instance, out var latest) && latest.Round.IsCompletedSuccessfully ? latest.Round.Result : default;

    private DueRound? DueRoundOf(ClusterState state, Assignment assignment)
    {
        var copy = context.Standbys.Find(assignment.Instance);
        var isUrgent =
            context.Standbys.IsRoundRequested(assignment.Instance)
            || StandbySchedule.IsAwaitedByUpdate(state, assignment, copy)
            || StandbySchedule.IsAwaitedByFailover(state, assignment, copy);
        var configured = TimeSpan.FromMilliseconds(Standbys.IntervalMs(state.Settings, assignment.Spec));
        var interval = isUrgent ? PollInterval : configured;
        if (interval == TimeSpan.Zero)
        {
            return null;
        }

        var end = LatestEnd(assignment.Instance);

        // A stopped instance is not paused by a sync, and may be waiting for one to start again.
        var backoff =
            isUrgent && StandbySchedule.StoppedAtMs(state, assignment) is null
                ? StandbySchedule.Backoff(configured, end.UrgentFailures, urgentInterval: PollInterval)
                : StandbySchedule.Backoff(interval, end.Failures);
        var isDue = _rounds.GetValueOrDefault(assignment.Instance) switch
        {
            null => true,
            var watched when end.IsWatched && !isUrgent => watched.Watch.IsCompleted,
            var latest => Stopwatch.GetElapsedTime(latest.Began) >= interval
                && Stopwatch.GetElapsedTime(end.Timestamp) >= backoff,
        };
        return isDue && StandbySchedule.MayRunRound(state, assignment)
            ? new DueRound(assignment, copy?.SnapshotTimeMs ?? 0, isUrgent)
            : null;
    }

    /// <summary>Starts updating the standby copy of an instance's data in the background.</summary>
    /// <param name="lastRound">
    /// Set if the instance's node is shutting down and has asked for a last sync. Null for a scheduled sync.
    /// </param>
    private void Start(Assignment assignment, bool isUrgent, TaskCompletionSource<string>? lastRound, CancellationToken cancel)
    {
        var previous = LatestEnd(assignment.Instance);
        if (_rounds.TryGetValue(assignment.Instance, out var ended))
        {
            ended.StopWatch.Cancel();
            ended.StopWatch.Dispose();
        }

        var (began, stopWatch) = (Stopwatch.GetTimestamp(), CancellationTokenSource.CreateLinkedTokenSource(cancel));
        var round = Task.Run(RunRoundAsync, cancel);
        _rounds[assignment.Instance] = new LatestRound(
            began,
            round,
            WatchAsync(assignment, began, round, stopWatch.Token),
            stopWatch
        );

        async Task<RoundEnd> RunRoundAsync()
        {
            var error = "the standby sync was interrupted";
            try
            {
                var result = await TryRoundAsync(assignment.Instance, isLast: lastRound is not null, cancel);
                error = result ?? "";
                var urgentFailures = isUrgent ? previous.UrgentFailures + 1 : 0;
                return error.Length == 0
                    ? new RoundEnd(Stopwatch.GetTimestamp(), Failures: 0, UrgentFailures: 0)
                    {
                        IsWatched =
                            result is not null
                            && Standbys.IsContinuous(assignment.Spec)
                            && !_mirrors.ContainsKey(assignment.Instance),
                    }
                    : new RoundEnd(Stopwatch.GetTimestamp(), previous.Failures + 1, urgentFailures);
            }
            finally
            {
                lastRound?.TrySetResult(error);
            }
        }
    }

    /// <summary>
    /// Follows a sync of a continuous standby, and ends when the next one is due. Any failure makes it due, and that sync then
    /// reports the problem.
    /// </summary>
    private async Task WatchAsync(Assignment synced, long began, Task<RoundEnd> round, CancellationToken cancel)
    {
        if (!(await round).IsWatched)
        {
            return;
        }

        try
        {
            while (
                Stopwatch.GetElapsedTime(began) < StandbySchedule.MaxTimeWithoutSync
                && IsStillWatched(synced)
                && await ChangeWatch.AskAsync(context, synced, cancel) is { } currentMs
            )
            {
                await ConfirmAsync(synced, currentMs, cancel);
            }
        }
        catch (IOException failure)
        {
            context.Session.Context.Logger.LogDebug(
                "The standby of {Instance} is synced because: {Reason}",
                synced.Instance,
                failure.Message
            );
        }

        var remaining =
            TimeSpan.FromMilliseconds(Standbys.IntervalMs(State.Settings, synced.Spec)) - Stopwatch.GetElapsedTime(began);
        await Task.Delay(remaining > TimeSpan.Zero ? remaining : TimeSpan.Zero, TimeProvider.System, cancel);
    }

    private bool IsStillWatched(Assignment synced) =>
        State.Running.Assignments.Find(synced.Instance) is { } current
        && (current.Node, current.Standby) == (synced.Node, synced.Standby)
        && Standbys.IsContinuous(current.Spec)
        && !current.History.Sync.IsMirrored
        && CopyPolicy.IsCurrent(current, context.Standbys.Find(synced.Instance));

    /// <summary>Records that the standby has all writes up to the given time.</summary>
    private async Task ConfirmAsync(Assignment synced, long currentMs, CancellationToken cancel)
    {
        using var instanceLock = await context.UserLocks.EnterAsync(synced.Instance, LockKey, cancel);
        cancel.ThrowIfCancellationRequested();
        var folder = new StandbyFolder(Paths.Standby(synced.Instance));
        var complete = folder.Complete ?? throw new IOException("the standby is gone");
        folder.MarkComplete(complete with { MomentMs = currentMs, HeldMs = 0 });
        await _history.RecordAsync(synced.Instance, folder, hasChanged: false, cancel);
        Report(synced.Instance, "");
    }

    /// <summary>
    /// Updates the standby copy of one instance and reports the result. Each distinct error is logged only once. A failed update
    /// is retried at the next interval.
    /// </summary>
    /// <param name="isLast">
    /// Whether this is the last update of the standby copy before the instance's node shuts down. If true, the update runs
    /// regardless of the node's state and of running jobs.
    /// </param>
    /// <returns>The error message, an empty string on success, or null if no sync is wanted any more.</returns>
    private async Task<string?> TryRoundAsync(InstanceId instance, bool isLast, CancellationToken cancel)
    {
        var error = "";
        try
        {
            using var storage = await context.Storage.UseForStandbyAsync(instance.Component, cancel);
            context.Storage.RequireMounted(instance.Component);
            using var instanceLock = await context.UserLocks.EnterAsync(instance, LockKey, cancel);
            var state = State;
            var assignment = state.Running.Assignments.Find(instance);
            if (
                assignment is null
                || assignment.Standby != context.Self.Node
                || (!isLast && !StandbySchedule.MayRunRound(state, assignment))
            )
            {
                return null;
            }

            await RoundAsync(state, assignment, isLast, cancel);
        }
        catch (Exception failure)
            when (failure
                    is WorkException
                        or IOException
                        or UnauthorizedAccessException
                        or DriverException
                        or RpcException
                        or OperationCanceledException
                && !cancel.IsCancellationRequested
            )
        {
            error = failure is RpcException rpc ? ConnectionFailure.Reason(rpc) : failure.Message;
        }

        if (error.Length > 0 && context.Standbys.Find(instance)?.Error != error)
        {
            context.Session.Context.Logger.LogWarning("The standby of {Instance} is not up to date: {Problem}", instance, error);
        }

        Report(instance, error);
        return error;
    }

    private void Report(InstanceId instance, string error)
    {
        var folder = new StandbyFolder(Paths.Standby(instance));
        var complete = folder.Complete;

        // After a failover to this node, the standby copy is gone. Only the snapshot taken before the last update is left.
        var preUpdate = folder.Complete is null ? folder.Kept : complete?.Kept;
        var mirror = _mirrors.GetValueOrDefault(instance)?.Status;
        var timeMs = complete is { IsMirrored: true } ? Math.Max(complete.MomentMs, mirror?.TimeMs ?? 0) : complete?.MomentMs;
        context.Standbys.Put(
            instance,
            new StandbyCopy(timeMs ?? 0, complete?.HeldMs ?? 0, error)
            {
                Lineage = complete?.Lineage ?? 0,
                Term = complete?.Term ?? 0,
                ConfirmedMs = complete?.ConfirmedMs,
                IsFull = mirror?.IsFull ?? false,
                HistoryMs = _history.OldestMs(instance),
                PreUpdate = preUpdate is { } preUpdateCopy
                    ? new PreUpdateSnapshot(preUpdateCopy.Version, preUpdateCopy.MomentMs)
                    : null,
            }
        );
    }

    private async Task RoundAsync(ClusterState state, Assignment assignment, bool isLast, CancellationToken cancel)
    {
        var folder = new StandbyFolder(Paths.Standby(assignment.Instance));
        if (folder.Complete is { Job: > 0 and var job } && CopyPolicy.IsJobOver(state, job))
        {
            folder.Release();
        }

        if (
            folder.Kept is { } preUpdate
            && CopyPolicy.HasPreUpdateCopyExpired(
                state,
                assignment.Instance,
                context.Self.Node,
                preUpdate.MomentMs,
                context.Session.Time.NowMs
            )
        )
        {
            folder.ReleasePreUpdateCopy();
        }

        if (!assignment.History.Sync.IsMirrored)
        {
            _mirrors.TryRemove(assignment.Instance, out _);
            await SyncUntilMirroredAsync(state, assignment, folder, cancel);
            folder.DeleteMirrored();
            return;
        }

        var mirror = _mirrors.GetOrAdd(assignment.Instance, instance => new MirroredStandby(context, instance, _history));
        var error = await mirror.RoundAsync(state, assignment, isLast, cancel);
        if (mirror.IsUnreachable && !assignment.History.Sync.InSync && (isLast || StandbySchedule.MayCopy(state, assignment)))
        {
            await SyncAsync(state, assignment, folder, cancel);
            error = isLast ? null : $"it is synced at an interval, because {error}";
        }

        if (error is not null)
        {
            throw new WorkException(error);
        }
    }

    /// <summary>A first copy can take hours. A mirror that is mounted meanwhile must not wait for it, because it copies by itself.</summary>
    private async Task SyncUntilMirroredAsync(
        ClusterState state,
        Assignment assignment,
        StandbyFolder folder,
        CancellationToken cancel
    )
    {
        using var replaced = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var sync = SyncAsync(state, assignment, folder, replaced.Token);
        while (await Task.WhenAny(sync, Task.Delay(PollInterval, TimeProvider.System, CancellationToken.None)) != sync)
        {
            if (State.Running.Assignments.Find(assignment.Instance) is { History.Sync.IsMirrored: true })
            {
                await replaced.CancelAsync();
                await sync.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                cancel.ThrowIfCancellationRequested();
                throw new WorkException("it is switching from syncs to the mirror");
            }
        }

        await sync;
    }

    private async Task SyncAsync(ClusterState state, Assignment assignment, StandbyFolder folder, CancellationToken cancel)
    {
        // The first sync after a mirror starts from the mirrored tree.
        using var hold = folder.Complete is { IsMirrored: true }
            ? await context.Receiver.HoldAsync(assignment.Instance, cancel)
            : null;
        if (hold is not null)
        {
            File.Delete(folder.ManifestOf(StandbyFolder.MirroredName));
        }

        // A copy that starts after the instance has stopped contains all of its writes. Its timestamp must therefore not be
        // earlier than the stop, even if this node's clock is slightly behind.
        var stoppedAtMs = StandbySchedule.StoppedAtMs(state, assignment);
        long NowMs() => Math.Max(context.Session.Time.NowMs, stoppedAtMs ?? 0);
        var source = new HomeSource(context.Session, state.Nodes.Find(assignment.Node)!, what => new StreamOpening
        {
            What = what.StartsWith(StandbyStream.Prefix, StringComparison.Ordinal) ? what : StandbyStream.Prefix + what,
            Replica = $"{assignment.Instance}",
            TimeMs = NowMs(),
        });
        if (!Directory.Exists(folder.Path))
        {
            var homes = Paths.HomesOf(assignment.Instance.Component);
            DurableFile.CreateFolder(Paths.Homes);
            DurableFile.CreateFolder(homes);
            var copies = new SnapshotStorage(homes).Exists ? 1 : 2;
            await CopySpaceCheck.RequireAsync(new SourceReader(source, progress: null), homes, copies, cancel);
        }

        var isRequested = context.Standbys.IsRoundRequested(assignment.Instance);
        var previousTree = folder.Complete?.Tree;
        var isErasing = state.Jobs.Values.Any(open => open.IsOpen && open.Kind == UserEraseJob.Kind.Name);
        await new StandbyRound(context.Driver, folder, source, NowMs)
        {
            KeepsDeletedData = !isErasing && _history.OldestMs(assignment.Instance) == 0,
            IsForced = isRequested || hold is not null,
            History = assignment.History,
            ReportWarning = message =>
                context.Session.Context.Logger.LogInformation("{Instance}: {Said}", assignment.Instance, message),
        }.RunAsync(cancel);
        await _history.RecordAsync(assignment.Instance, folder, hasChanged: folder.Complete?.Tree != previousTree, cancel);
        if (isRequested)
        {
            context.Standbys.CompleteRound(assignment.Instance);
        }

        if (
            StandbySchedule.VersionToKeep(state, assignment, context.Standbys.Find(assignment.Instance)?.PreUpdate) is { } version
        )
        {
            folder.KeepPreUpdateCopy(version, hasRun: StandbySchedule.ReplacesPreUpdateCopy(state, assignment));

            // The standby copy and the snapshot for rollbacks now share one folder. Request another sync to give the standby copy
            // its own folder. Otherwise a failover would run the instance in the shared folder and overwrite the snapshot.
            context.Standbys.RequestRounds(assignment.Instance, rounds: 1);
        }
    }

    /// <summary>The result of updating a standby copy.</summary>
    /// <param name="Failures">The number of consecutive failed refreshes.</param>
    /// <param name="UrgentFailures">How many of them were urgent. A new urgent request is tried at once.</param>
    private readonly record struct RoundEnd(long Timestamp, int Failures, int UrgentFailures)
    {
        /// <summary>Whether the next sync waits for a change of the data.</summary>
        public bool IsWatched { get; init; }
    }

    /// <param name="Watch">Ends with the sync, or for a continuous standby when the next one is due.</param>
    private sealed record LatestRound(long Began, Task<RoundEnd> Round, Task Watch, CancellationTokenSource StopWatch);
}

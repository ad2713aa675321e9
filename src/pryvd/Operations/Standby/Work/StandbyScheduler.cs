using System.Collections.Concurrent;
using System.Diagnostics;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Internal.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Commands;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>
/// Periodically refreshes the standbys assigned to this node. Refreshes are not written to the replicated log; the leader learns
/// each snapshot time from this node's reports.
/// </summary>
internal sealed class StandbyScheduler(AgentContext context)
{
    /// <summary>
    /// The key that locks a whole instance rather than a single user's data. The lock is held during a standby refresh and during
    /// job steps that use the standby copy.
    /// </summary>
    public const string LockKey = "";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>The latest standby refresh of each instance, with its start timestamp.</summary>
    private readonly Dictionary<InstanceId, (long Began, Task<RoundEnd> Round)> _rounds = [];

    /// <summary>
    /// For each instance, the cluster time at which this node became its standby node. Standby data from before that time is
    /// ignored as stale. There is no entry if this node was already the standby node when the refresh loop started.
    /// </summary>
    private readonly ConcurrentDictionary<InstanceId, long> _since = new();

    private readonly StandbyHistory _history = new(context);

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
            var standbys = state.Running.Assignments.All.Where(assignment => assignment.Standby == context.Self.Node).ToList();
            foreach (var assignment in standbys)
            {
                // Until 0.6: remember when this node became the standby node, so that older standby data can be recognized as
                // stale. From version 5 of the Raft command set on, the StandbyTerm value stored with the standby copy serves
                // this purpose.
                if (
                    previous?.Contains(assignment.Instance) == false
                    && state.Cluster is not { ClusterVersion: >= CommandVersions.Fifth }
                )
                {
                    _since[assignment.Instance] = context.Session.Time.NowMs;
                    Report(assignment.Instance, "");
                }
                else if (previous?.Contains(assignment.Instance) != true)
                {
                    // Report any standby data that already exists on this node. It may date from before a daemon restart, or from
                    // before the instance was temporarily removed.
                    Report(assignment.Instance, "");
                }
            }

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
            await Task.Delay(PollInterval, cancel);
        }
    }

    /// <summary>
    /// Reports the standby folder of an instance that now runs on this node. The folder may still contain a pre-update snapshot
    /// from before the instance moved.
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
                Start(assignment, request, cancel);
            }
        }

        var due = standbys.Where(IsIdle).Select(assignment => DueRoundOf(state, assignment)).OfType<DueRound>();
        var running = _rounds.Values.Count(latest => !latest.Round.IsCompleted);
        foreach (var round in StandbySchedule.Choose(due, running).ToList())
        {
            Start(round.Assignment, lastRound: null, cancel);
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
        var interval = isUrgent ? PollInterval : TimeSpan.FromMilliseconds(Standbys.IntervalMs(state.Settings, assignment.Spec));
        if (interval == TimeSpan.Zero)
        {
            return null;
        }

        var end = LatestEnd(assignment.Instance);
        var isDue =
            !_rounds.TryGetValue(assignment.Instance, out var latest)
            || (
                Stopwatch.GetElapsedTime(latest.Began) >= interval
                && Stopwatch.GetElapsedTime(end.Timestamp) >= StandbySchedule.Backoff(interval, end.Failures)
            );
        return isDue && StandbySchedule.MayCopy(state, assignment)
            ? new DueRound(assignment, copy?.SnapshotTimeMs ?? 0, isUrgent)
            : null;
    }

    /// <summary>Starts a standby refresh in the background.</summary>
    /// <param name="lastRound">The request from a node that is shutting down, or null for a scheduled refresh.</param>
    private void Start(Assignment assignment, TaskCompletionSource<string>? lastRound, CancellationToken cancel)
    {
        var failures = LatestEnd(assignment.Instance).Failures;
        _rounds[assignment.Instance] = (Stopwatch.GetTimestamp(), Task.Run(RunRoundAsync, cancel));

        async Task<RoundEnd> RunRoundAsync()
        {
            var error = "the standby sync was interrupted";
            try
            {
                error = await TryRoundAsync(assignment.Instance, isLast: lastRound is not null, cancel);
                return new RoundEnd(Stopwatch.GetTimestamp(), error.Length == 0 ? 0 : failures + 1);
            }
            finally
            {
                lastRound?.TrySetResult(error);
            }
        }
    }

    /// <summary>
    /// Refreshes one standby and reports the result. Each distinct error is logged once, and the next refresh retries.
    /// </summary>
    /// <param name="isLast">Whether this is the final refresh before the instance's node shuts down. If true, the node's state
    /// and open jobs do not block the refresh.</param>
    /// <returns>The error message, or an empty string on success.</returns>
    private async Task<string> TryRoundAsync(InstanceId instance, bool isLast, CancellationToken cancel)
    {
        var error = "";
        try
        {
            using var instanceLock = await context.UserLocks.EnterAsync(instance, LockKey, cancel);
            var state = State;
            var assignment = state.Running.Assignments.Find(instance);
            if (
                assignment is null
                || assignment.Standby != context.Self.Node
                || (!isLast && !StandbySchedule.MayCopy(state, assignment))
            )
            {
                return "";
            }

            await RoundAsync(state, assignment, cancel);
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
        var complete =
            folder.Complete is { } recorded && recorded.MomentMs >= _since.GetValueOrDefault(instance) ? recorded : null;

        // After a failover to this node, the standby folder contains only the pre-update snapshot.
        var preUpdate = folder.Complete is null ? folder.Kept : complete?.Kept;
        context.Standbys.Put(
            instance,
            new StandbyCopy(complete?.MomentMs ?? 0, complete?.HeldMs ?? 0, error)
            {
                Lineage = complete?.Lineage ?? 0,
                Term = complete?.Term ?? 0,
                HistoryMs = _history.OldestMs(instance),
                PreUpdate = preUpdate is { } preUpdateCopy
                    ? new PreUpdateSnapshot(preUpdateCopy.Version, preUpdateCopy.MomentMs)
                    : null,
            }
        );
    }

    private async Task RoundAsync(ClusterState state, Assignment assignment, CancellationToken cancel)
    {
        var (folder, home) = (new StandbyFolder(Paths.Standby(assignment.Instance)), state.Nodes.Find(assignment.Node)!);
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

        // Never set the snapshot time to before the instance stopped, even if this node's clock is slightly behind. A refresh
        // that starts after the instance has stopped contains all of its writes.
        var stoppedAtMs = StandbySchedule.StoppedAtMs(state, assignment);
        long NowMs() => Math.Max(context.Session.Time.NowMs, stoppedAtMs ?? 0);
        var source = new HomeSource(context.Session, home, what => new StreamOpening
        {
            What = what.StartsWith(StandbyStream.Prefix, StringComparison.Ordinal) ? what : StandbyStream.Prefix + what,
            Replica = $"{assignment.Instance}",
            TimeMs = NowMs(),
        });
        using var progress = new CopyProgress($"{folder.Path}/log", TimeProvider.System);
        if (!Directory.Exists(folder.Path))
        {
            DurableFile.CreateFolder(Paths.Homes);
            await CopySpaceCheck.RequireAsync(new SourceReader(source, progress), Paths.Homes, copies: 2, cancel);
        }

        var isRequested = context.Standbys.IsRoundRequested(assignment.Instance);
        var previousTree = folder.Complete?.Tree;
        await new StandbyRound(
            context.Driver,
            folder,
            source,
            progress,
            NowMs,
            StandbySchedule.MaxHold(state, isRunning: stoppedAtMs is null)
        )
        {
            IsForced = isRequested,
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

            // The standby copy and the pre-update snapshot now share one directory tree. Request another refresh, so that the
            // standby copy gets its own tree. Otherwise a failover would run the instance on the shared tree and overwrite the
            // snapshot.
            context.Standbys.RequestRounds(assignment.Instance, rounds: 1);
        }
    }

    /// <summary>The result of a standby refresh.</summary>
    /// <param name="Failures">The number of consecutive failed refreshes.</param>
    private readonly record struct RoundEnd(long Timestamp, int Failures);
}

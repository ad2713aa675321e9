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
/// Runs rounds to maintain the standbys that this node's copy of the state assigns to it (S8). Rounds are not replicated: the
/// leader learns the snapshot time from this node's reports.
/// </summary>
internal sealed class StandbyRounds(AgentParts parts)
{
    /// <summary>
    /// The lock key for the instance itself, as opposed to one of its users. It is held by a round, or by work that uses the
    /// standby.
    /// </summary>
    public const string Turn = "";

    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(500);

    /// <summary>The latest round of each instance, with the timestamp of its start.</summary>
    private readonly Dictionary<InstanceId, (long Began, Task<RoundEnd> Round)> _rounds = [];

    /// <summary>
    /// The cluster time at which each standby was assigned to this node, for those assigned while this loop was running. A copy
    /// left from an earlier assignment may be very old and is ignored.
    /// </summary>
    private readonly ConcurrentDictionary<InstanceId, long> _since = new();

    private ClusterState State => parts.Session.Store.Read().State;

    private AgentPaths Paths => parts.Self.Paths;

    /// <summary>Runs until cancelled. An interrupted round leaves the complete copy unchanged.</summary>
    public async Task RunAsync(CancellationToken cancel)
    {
        for (HashSet<InstanceId>? before = null; ;)
        {
            var state = State;
            var kept = state.Running.Assignments.All.Where(held => held.Standby == parts.Self.Node).ToList();
            foreach (var held in kept)
            {
                // Until 0.6: from command set 5 on, the term of a copy shows that it is stale.
                if (before?.Contains(held.Instance) == false && state.Cluster is not { ClusterVersion: >= CommandVersions.Fifth })
                {
                    _since[held.Instance] = parts.Session.Time.NowMs;
                    Put(held.Instance, "");
                }
                else if (before?.Contains(held.Instance) != true)
                {
                    // Reports the copy that was made before this daemon started, or before the instance was removed for a while.
                    Put(held.Instance, "");
                }
            }

            StartRounds(state, kept, cancel);

            foreach (var held in state.Running.Assignments.On(parts.Self.Node).Where(held => held.Spec.Updating.BringsDataBack))
            {
                LookHere(held.Instance);
            }

            before = [.. kept.Select(held => held.Instance)];
            await Task.Delay(Pace, cancel);
        }
    }

    /// <summary>An instance that moved here may have had its standby on this node, including a pre-update copy.</summary>
    private void LookHere(InstanceId instance)
    {
        if (Directory.Exists(Paths.Standby(instance)))
        {
            Put(instance, "");
        }
        else
        {
            parts.Standbys.Remove(instance);
        }
    }

    private void StartRounds(ClusterState state, List<Assignment> standbys, CancellationToken cancel)
    {
        foreach (var assignment in standbys.Where(IsIdle))
        {
            if (parts.Standbys.TakeLastRoundRequest(assignment.Instance) is { } request)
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

    private bool IsIdle(Assignment assignment) => !_rounds.TryGetValue(assignment.Instance, out var latest) || latest.Round.IsCompleted;

    private RoundEnd LatestEnd(InstanceId instance) =>
        _rounds.TryGetValue(instance, out var latest) && latest.Round.IsCompletedSuccessfully ? latest.Round.Result : default;

    private DueRound? DueRoundOf(ClusterState state, Assignment held)
    {
        var copy = parts.Standbys.Find(held.Instance);
        var isUrgent = parts.Standbys.IsAsked(held.Instance) || StandbySchedule.IsAwaitedByUpdate(state, held, copy)
            || StandbySchedule.IsAwaitedByFailover(state, held, copy);
        var interval = isUrgent ? Pace : TimeSpan.FromMilliseconds(Standbys.EachMs(state.Settings, held.Spec));
        if (interval == TimeSpan.Zero)
        {
            return null;
        }

        var end = LatestEnd(held.Instance);
        var isDue = !_rounds.TryGetValue(held.Instance, out var latest)
            || (Stopwatch.GetElapsedTime(latest.Began) >= interval
                && Stopwatch.GetElapsedTime(end.Timestamp) >= StandbySchedule.Backoff(interval, end.Failures));
        return isDue && StandbySchedule.MayCopy(state, held) ? new DueRound(held, copy?.MomentMs ?? 0, isUrgent) : null;
    }

    /// <param name="lastRound">The request of a node that is shutting down; null for a regular round.</param>
    private void Start(Assignment assignment, TaskCompletionSource<string>? lastRound, CancellationToken cancel)
    {
        var failures = LatestEnd(assignment.Instance).Failures;
        _rounds[assignment.Instance] = (Stopwatch.GetTimestamp(), Task.Run(RunRoundAsync, cancel));

        async Task<RoundEnd> RunRoundAsync()
        {
            var error = "the round was interrupted";
            try
            {
                error = await TryAsync(assignment.Instance, isLast: lastRound is not null, cancel);
                return new RoundEnd(Stopwatch.GetTimestamp(), error.Length == 0 ? 0 : failures + 1);
            }
            finally
            {
                lastRound?.TrySetResult(error);
            }
        }
    }

    /// <summary>What fails is tried again with the next round. Each problem is logged once.</summary>
    /// <param name="isLast">The home is shutting down, so it counts as dead, and no job will continue there.</param>
    /// <returns>The error; empty if there was none.</returns>
    private async Task<string> TryAsync(InstanceId instance, bool isLast, CancellationToken cancel)
    {
        var problem = "";
        try
        {
            using var turn = await parts.Turns.EnterAsync(instance, Turn, cancel);
            var state = State;
            var held = state.Running.Assignments.Find(instance);
            if (held is null || held.Standby != parts.Self.Node || (!isLast && !StandbySchedule.MayCopy(state, held)))
            {
                return "";
            }

            await RoundAsync(state, held, cancel);
        }
        catch (Exception failure) when (failure is WorkException or IOException or UnauthorizedAccessException or DriverException or RpcException or OperationCanceledException && !cancel.IsCancellationRequested)
        {
            problem = failure is RpcException rpc ? LostCall.Reason(rpc) : failure.Message;
        }

        if (problem.Length > 0 && parts.Standbys.Find(instance)?.Problem != problem)
        {
            parts.Session.Parts.Logger.LogWarning("The standby of {Instance} is not up to date: {Problem}", instance, problem);
        }

        Put(instance, problem);
        return problem;
    }

    private void Put(InstanceId instance, string problem)
    {
        var folder = new StandbyFolder(Paths.Standby(instance));
        var whole = folder.Whole is { } noted && noted.MomentMs >= _since.GetValueOrDefault(instance) ? noted : null;

        // After a failover to this node, the pre-update copy is all that the folder has.
        var preUpdate = folder.Whole is null ? folder.Kept : whole?.Kept;
        parts.Standbys.Put(instance, new StandbyCopy(whole?.MomentMs ?? 0, whole?.HeldMs ?? 0, problem) { Lineage = whole?.Lineage ?? 0, Term = whole?.Term ?? 0, Kept = preUpdate is { } kept ? new KeptCopy(kept.Version, kept.MomentMs) : null });
    }

    private async Task RoundAsync(ClusterState state, Assignment held, CancellationToken cancel)
    {
        var (folder, home) = (new StandbyFolder(Paths.Standby(held.Instance)), state.Nodes.Find(held.Node)!);
        if (folder.Whole is { Job: > 0 and var job } && CopyPolicy.IsJobOver(state, job))
        {
            folder.Free();
        }

        if (folder.Kept is { } kept
            && CopyPolicy.HasPreUpdateCopyExpired(state, held.Instance, parts.Self.Node, kept.MomentMs, parts.Session.Time.NowMs))
        {
            folder.KeepNothing();
        }

        // A round that starts after a stop has all writes up to that stop, even if this node's clock is slightly behind.
        var stoppedAtMs = StandbySchedule.StoppedAtMs(state, held);
        long NowMs() => Math.Max(parts.Session.Time.NowMs, stoppedAtMs ?? 0);
        var source = new HomeSource(parts.Session, home, what => new StreamOpening { What = what.StartsWith(StandbyStream.Prefix, StringComparison.Ordinal) ? what : StandbyStream.Prefix + what, Replica = $"{held.Instance}", TimeMs = NowMs() });
        using var progress = new CopyProgress($"{folder.Path}/log", TimeProvider.System);
        if (!Directory.Exists(folder.Path))
        {
            DurableFile.CreateFolder(Paths.Homes);
            await CopyRoom.RequireAsync(new SourceWords(source, progress), Paths.Homes, copies: 2, cancel);
        }

        var isAsked = parts.Standbys.IsAsked(held.Instance);
        await new StandbyRound(parts.Driver, folder, source, progress, NowMs, StandbySchedule.MaxHold(state, isRunning: stoppedAtMs is null))
        {
            IsAsked = isAsked,
            History = held.History,
            Say = said => parts.Session.Parts.Logger.LogInformation("{Instance}: {Said}", held.Instance, said),
        }.RunAsync(cancel);
        if (isAsked)
        {
            parts.Standbys.Answer(held.Instance);
        }

        if (StandbySchedule.VersionToKeep(state, held, parts.Standbys.Find(held.Instance)?.Kept) is { } version)
        {
            folder.Keep(version, hasRun: StandbySchedule.ReplacesKeptCopy(state, held));

            // A failover uses up the complete tree. The next round makes that another tree than the kept one.
            parts.Standbys.Ask(held.Instance, rounds: 1);
        }
    }

    /// <param name="Failures">The number of rounds in a row that have failed.</param>
    private readonly record struct RoundEnd(long Timestamp, int Failures);
}

using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>
/// Runs the rounds that <see cref="StandbyTimers"/> orders. Rounds write nothing to the Raft log; this node reports the status of
/// each standby to the leader.
/// </summary>
internal sealed class StandbyScheduler(StandbyManager standbys)
{
    private readonly StandbyContext _context = standbys.Context;
    private readonly StandbyTimers _timers = new();
    private readonly List<RunningRound> _running = [];
    private readonly long _startedAt = standbys.Context.Session.Clock.GetTimestamp();

    private TimeSpan Now => _context.Session.Clock.GetElapsedTime(_startedAt);

    public static StandbyKinds CreateKinds(StandbyContext context, InstanceId instance) =>
        new(new SyncedStandby(context, instance), new MirroredStandby(context, instance));

    /// <summary>Runs until cancelled. An interrupted round leaves the last complete state of its standby unchanged.</summary>
    public async Task RunAsync(CancellationToken cancel)
    {
        while (true)
        {
            var requested = _context.Registry.Requested;
            await EndFinishedAsync();
            var state = _context.State;
            StartDue(state, cancel);
            ReportLeftovers(state);
            await Task.WhenAny([
                AlignedDelay.WaitAsync(StandbyTimers.PollInterval, _context.Session.Clock, cancel),
                requested,
                .. _running.Select(running => running.Result),
            ]);
            cancel.ThrowIfCancellationRequested();
        }
    }

    private async Task EndFinishedAsync()
    {
        foreach (var finished in _running.FindAll(running => running.Result.IsCompleted))
        {
            _running.Remove(finished);
            finished.Stop.Dispose();
            var result = RoundResult.Failed("the standby sync was interrupted");
            try
            {
                result = await finished.Result;
            }
            finally
            {
                _timers.End(finished.Round, result, Now);
                finished.Request?.TrySetResult(result);
            }
        }
    }

    private void StartDue(ClusterState state, CancellationToken cancel)
    {
        var assignments = state.Running.Assignments.RoundsOn(_context.Node).ToList();
        var known = _timers.Instances.ToList();

        // A copy may be left from before a restart of the daemon, or from before the instance was removed and added again.
        foreach (var instance in assignments.Select(assignment => assignment.Instance).Except(known))
        {
            standbys.Report(instance);
        }

        foreach (var round in _timers.Poll(state, assignments.ConvertAll(_context.Registry.DemandOf), Now))
        {
            _running.FindAll(watch => watch.Round.Instance == round.Instance).ForEach(watch => watch.Stop.Cancel());
            var request = round.Kind == RoundKind.Last ? _context.Registry.TakeLastRoundRequest(round.Instance) : null;
            var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
            var assignment = assignments.Find(item => item.Instance == round.Instance)!;
            var result = Task.Run(
                () => round.Kind == RoundKind.Watch ? WatchAsync(round, assignment, stop.Token) : CatchUpAsync(round, cancel),
                cancel
            );
            _running.Add(new RunningRound(round, result, stop, request));
        }

        foreach (var instance in known.Except(_timers.Instances))
        {
            standbys.Forget(instance);
            _context.Registry.TakeLastRoundRequest(instance)?.TrySetResult(RoundResult.Failed("the standby has ended"));
        }
    }

    /// <summary>The standby's folder of an instance that has moved here may still have the copy from before an update.</summary>
    private void ReportLeftovers(ClusterState state)
    {
        var local = state.Running.Assignments.On(_context.Node);
        foreach (var instance in local.Where(item => item.Spec.EffectiveUpdatePolicy.RollsBackData).Select(item => item.Instance))
        {
            if (Directory.Exists(_context.Paths.Standby(instance)))
            {
                standbys.Report(instance);
            }
            else
            {
                _context.Registry.Remove(instance);
            }
        }
    }

    /// <summary>Runs a round and reports its result. Each distinct error is logged only once.</summary>
    private async Task<RoundResult> CatchUpAsync(Round round, CancellationToken cancel)
    {
        RoundResult result;
        try
        {
            result = await standbys.RunAsync(round, cancel);
        }
        catch (Exception failure) when (IsFailure(failure) && !cancel.IsCancellationRequested)
        {
            result = RoundResult.Failed(Describe(failure));
        }

        if (result.Outcome == RoundOutcome.Failed && _context.Registry.Find(round.Instance)?.Error != result.Error)
        {
            _context.Logger.LogWarning("The standby of {Instance} is not up to date: {Problem}", round.Instance, result.Error);
        }

        if (result.Outcome != RoundOutcome.Skipped)
        {
            standbys.Report(round.Instance, result.Error);
        }

        return result;
    }

    /// <summary>Any failure makes a sync due, and that sync then reports the problem.</summary>
    private async Task<RoundResult> WatchAsync(Round watch, Assignment assignment, CancellationToken cancel)
    {
        try
        {
            if (await ChangeWatch.AskAsync(_context.Session, assignment, cancel) is not { } currentMs)
            {
                return RoundResult.Behind;
            }

            var result = await standbys.ConfirmAsync(watch, currentMs, cancel);
            standbys.Report(watch.Instance);
            return result;
        }
        catch (Exception failure) when (IsFailure(failure))
        {
            _context.Logger.LogDebug("The standby of {Instance} is synced because: {Reason}", watch.Instance, failure.Message);
            return RoundResult.Behind;
        }
    }

    public static bool IsFailure(Exception failure) =>
        failure
            is WorkException
                or IOException
                or UnauthorizedAccessException
                or DriverException
                or RpcException
                or OperationCanceledException;

    public static string Describe(Exception failure) =>
        failure is RpcException rpc ? ConnectionFailure.Reason(rpc) : failure.Message;

    /// <param name="Stop">Cancels a watch.</param>
    /// <param name="Request">The request of a machine that waits for this round before it shuts down.</param>
    private sealed record RunningRound(
        Round Round,
        Task<RoundResult> Result,
        CancellationTokenSource Stop,
        TaskCompletionSource<RoundResult>? Request
    );
}

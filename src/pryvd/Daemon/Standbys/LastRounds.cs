using Microsoft.Extensions.Logging;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Operations.Work;

/// <summary>
/// Before the machine shuts down, syncs the standby copy of each stopped instance one last time, so that it has the last writes.
/// </summary>
internal static class LastRounds
{
    private const int MaxAttempts = 3;

    /// <summary>
    /// Maximum number of standby syncs that run at the same time. A node serves at most 32 streams, and each sync uses several.
    /// </summary>
    private const int MaxParallel = 4;

    private static readonly TimeSpan ShutdownTimeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>How long the node with the standby copy waits for the cluster to record that the instance has stopped.</summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// During a shutdown, asks the standby nodes to sync one last time after this node's instances have stopped. Failures are
    /// only logged.
    /// </summary>
    /// <param name="extendTimeout">Asks the service manager to extend the shutdown timeout.</param>
    public static async Task RunAsync(ClusterSession session, Action<TimeSpan> extendTimeout)
    {
        var assignments = session
            .Store.Read()
            .State.Running.Assignments.On(new NodeId(session.NodeId))
            .Where(assignment => assignment.Standby is not null)
            .ToList();
        if (assignments.Count == 0)
        {
            return;
        }

        extendTimeout(ShutdownTimeout + TimeSpan.FromSeconds(30));
        using var timeout = new CancellationTokenSource(ShutdownTimeout);
        await Parallel.ForEachAsync(
            assignments,
            new ParallelOptions { MaxDegreeOfParallelism = MaxParallel },
            async (assignment, _) =>
            {
                if (await RequestAsync(session, assignment, timeout.Token) is { } error)
                {
                    session.Context.Logger.LogWarning(
                        "The standby of {Instance} lacks the last writes before the shutdown: {Error}",
                        assignment.Instance,
                        error
                    );
                }
            }
        );
    }

    /// <summary>Requests a last sync of one instance's standby copy.</summary>
    /// <returns>The error message, or null on success.</returns>
    private static async Task<string?> RequestAsync(ClusterSession session, Assignment assignment, CancellationToken cancel)
    {
        for (var attempt = 1; ; attempt++)
        {
            if (
                session.Store.Read().State.Nodes.Find(assignment.Standby!.Value)
                is not { IsRemoved: false, IsUnresponsive: false } node
            )
            {
                return "the standby's node is down";
            }

            var standby = new HomeSource(session, node, what => new StreamOpening
            {
                What = what,
                Replica = $"{assignment.Instance}",
            });
            var end = await standby.CallAsync(new DataCall { SyncLast = new() }, cancel);
            if (end.Exit is not null)
            {
                return null;
            }

            if (cancel.IsCancellationRequested || end.Failure is null)
            {
                return $"the standby sync did not finish within {JobMessages.Time(ShutdownTimeout)}";
            }

            if (attempt == MaxAttempts)
            {
                return ConnectionFailure.Reason(end.Failure);
            }

            await Task.Delay(RetryDelay, session.Clock, CancellationToken.None);
        }
    }

    /// <summary>A standby that is in sync takes over at any moment of this request, and then needs no last sync.</summary>
    public static async Task<DataReply> AnswerAsync(StreamRequest request, CancellationToken cancel)
    {
        var (self, session) = (request.Context.Self, request.Context.Session);
        if (!InstanceId.TryParse(request.Opening.Replica, out var instance))
        {
            throw NoStandby();
        }

        Task<RoundResult>? round = null;
        for (var deadline = Hosting.Deadline.In(StopTimeout); ; await Task.Delay(PollInterval, session.Clock, cancel))
        {
            var result = round is { IsCompleted: true } ? await round : null;
            var state = session.Store.Read().State;
            if (result is { Outcome: not RoundOutcome.Failed } || FailoverJob.HasTakenOver(state, instance, request.Caller))
            {
                return new DataReply();
            }

            if (result is not null)
            {
                throw Errors.Conflict(result.Error);
            }

            var assignment = state.Running.Assignments.Find(instance)!;
            if (assignment.Standby != self.Node)
            {
                throw NoStandby();
            }

            if (deadline.IsExpired || StandbySchedule.StoppedAtMs(state, assignment) is not null)
            {
                round ??= request.Context.Standbys.RequestLastRound(instance);
            }
        }

        Exception NoStandby() =>
            Errors.Conflict($"Node {self.Name} has no standby for the project that node {request.Caller} requested.");
    }
}

using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Pryvd.Commands;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Planning;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Leader;

/// <summary>Spreads stateless instances out again after a node has returned or joined, one move at a time.</summary>
/// <param name="input">The planner's view of the cluster, or null while this leader has none yet.</param>
internal sealed class RespreadDuty(MemberSession session, Func<PlanInput?> input)
{
    /// <summary>While nothing has to move, the time between checks grows by one interval for this many instances.</summary>
    private const int InstancesPerInterval = 2_000;

    /// <summary>Minimum time between checks, because each check examines all instances.</summary>
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Tracks how long each node has been the best place to move an instance to. A minimum time is required, so that nothing
    /// moves to a node that keeps failing and returning.
    /// </summary>
    private readonly PressureTracker _destinations = new(TimeSpan.FromSeconds(15));

    private long _lastCheck;
    private TimeSpan _interval = CheckInterval;

    public async Task RunAsync()
    {
        if (Stopwatch.GetElapsedTime(_lastCheck) < _interval || input() is not { } now || Respreading.IsUnderWay(now.State))
        {
            return;
        }

        _lastCheck = Stopwatch.GetTimestamp();
        var move = Respreading.ChooseMove(FlappingNodes.Cordon(session, now));
        _interval = move is null ? CheckInterval * (1 + (now.Running.Assignments.Count / InstancesPerInterval)) : CheckInterval;
        _destinations.Update(move is null ? [] : [move.To!.Id]);
        if (move is null || !_destinations.IsSustained(move.To!.Id))
        {
            return;
        }

        var envelope = RequestIds.Envelope("", new Actor(session.NodeName, -1, 0), move.Reason);
        envelope.PutJob = JobRecords.ToProto(new JobChange(Respreading.CreateJob(move), []));
        await LeaderCalls.ProposeAsync(session, envelope);
        session.Context.Logger.LogInformation("{Instance} moves to {To}: {Reason}", move.Instance, move.To.Name, move.Reason);
    }
}

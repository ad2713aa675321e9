using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Pryvd.Commands;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Planning;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Leader;

/// <summary>
/// Moves instances off nodes that are short of resources, one at a time and within the configured hourly limit.
/// </summary>
/// <param name="input">The planner's view of the cluster, or null if not available yet.</param>
/// <param name="pressureDuration">
/// How long a node must be short of resources before an instance is moved off it. The wait restarts after each move, because the
/// node's reported load changes slowly.
/// </param>
internal sealed class InstanceRebalanceDuty(MemberSession session, Func<PlanInput?> input, TimeSpan pressureDuration)
{
    /// <summary>Minimum time between checks, because finding a destination scans all nodes.</summary>
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(5);

    private readonly PressureTracker _pressure = new(pressureDuration);
    private long _lastCheck;

    public async Task RunAsync(ClusterState state)
    {
        if (
            state.Settings.InstanceMovesPerHour == 0
            || input() is not { } now
            || (_lastCheck != 0 && Stopwatch.GetElapsedTime(_lastCheck) < CheckInterval)
        )
        {
            return;
        }

        _lastCheck = Stopwatch.GetTimestamp();
        var overloaded = PressureTracker.HasNoActiveMove(state) ? InstanceRebalancer.OverloadedNodes(now) : [];
        _pressure.Update([.. overloaded.Select(node => node.Id)]);
        if (
            PressureTracker.CountMovesInLastHour(state, MoveJob.Kind.Name) < state.Settings.InstanceMovesPerHour
            && overloaded
                .Where(node => _pressure.IsSustained(node.Id))
                .Select(node => InstanceRebalancer.ChooseMove(FlappingNodes.Cordon(session, now), node))
                .FirstOrDefault(move => move.To is not null)
                is { } due
        )
        {
            var envelope = RequestIds.Envelope("", new Actor(session.NodeName, -1, 0), PressureTracker.Cause + due.Reason);
            var job = PressureTracker.MarkRebalancing(MoveJob.Create(due.Instance, due.To!.Name));
            envelope.PutJob = JobRecords.ToProto(new JobChange(job, []));
            await LeaderCalls.ProposeAsync(session, envelope);
            session.Context.Logger.LogInformation("{Instance} moves to {To}: {Reason}", due.Instance, due.To.Name, due.Reason);
        }
    }
}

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
/// Moves instances off nodes that are short of resources, one at a time and within the configured hourly limit (S3).
/// </summary>
/// <param name="input">The planner's view of the cluster, or null while this leader has none yet.</param>
/// <param name="patience">How long a node must be short of resources, also after the last move, because its score changes
/// slowly.</param>
internal sealed class InstanceRelieving(MemberSession session, Func<PlanInput?> input, TimeSpan patience)
{
    /// <summary>Finding a destination scans all nodes, so it is rate-limited.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);

    private readonly Pressure _pressure = new(patience);
    private long _lookedAt;

    public async Task RunAsync(ClusterState state)
    {
        if (state.Settings.InstanceMovesPerHour == 0 || input() is not { } now || (_lookedAt != 0 && Stopwatch.GetElapsedTime(_lookedAt) < Pause))
        {
            return;
        }

        _lookedAt = Stopwatch.GetTimestamp();
        var isShort = Pressure.IsCalm(state) ? InstanceRelief.Short(now) : [];
        _pressure.Look([.. isShort.Select(node => node.Id)]);
        if (Pressure.InLastHour(state, MoveJob.Kind.Name) < state.Settings.InstanceMovesPerHour
            && isShort.Where(node => _pressure.IsLong(node.Id)).Select(node => InstanceRelief.Of(now, node)).FirstOrDefault(move => move.To is not null) is { } due)
        {
            var envelope = RequestIds.Envelope("", new Actor(session.NodeName, -1, 0), Pressure.Cause + due.Reason);
            envelope.PutJob = JobRecords.Of(new JobChange(MoveJob.Of(due.Instance, due.To!.Name), []));
            await LeaderCalls.ProposeAsync(session, envelope);
            session.Parts.Logger.LogInformation("{Instance} moves to {To}: {Reason}", due.Instance, due.To.Name, due.Reason);
        }
    }
}

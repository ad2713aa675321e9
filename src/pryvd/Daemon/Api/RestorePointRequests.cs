using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;
using Pryvd.Operations;
using Pryvd.Operations.Work;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Api;

/// <summary>Has the history or a frequent backup keep the data before a deploy is committed.</summary>
internal static class RestorePointRequests
{
    /// <summary>A node serves a limited number of streams.</summary>
    private const int MaxParallel = 8;

    /// <returns>The instances whose data was not copied, with the reasons.</returns>
    public static async Task<List<(Assignment Assignment, string Error)>> RunAsync(
        ClusterSession session,
        IEnumerable<ComponentSpec> specs,
        DateTime deadline,
        CancellationToken cancel
    )
    {
        var state = session.Store.Read().State;
        var requests =
            from spec in specs
            from assignment in state.Running.Assignments.ForComponent(spec.Name)
            where assignment.HomeMade && DataSet.HasFiles(assignment.Spec)
            from node in RestorePointCopier.NodesOf(state, assignment)
            where RestorePoints.AppliesTo(spec) && RestorePoints.ChangesPrograms(state.Running.Components[spec.Name].Spec, spec)
            select (Assignment: assignment, Node: node);

        // The commit needs the other half of the caller's time.
        var available = (deadline - DateTime.UtcNow) / 2;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(TimeSpan.FromTicks(Math.Clamp(available.Ticks, 0, RestorePointCopier.Timeout.Ticks)));
        var failures = new List<(Assignment Assignment, string Error)>();
        foreach (var some in requests.Chunk(MaxParallel))
        {
            var errors = await Task.WhenAll(
                some.Select(item =>
                    RequestAsync(session, new DataCall { TakeRestorePoint = new() }, item.Assignment, item.Node, limit.Token)
                )
            );
            failures.AddRange(
                some.Zip(errors).Where(pair => pair.Second is not null).Select(pair => (pair.First.Assignment, pair.Second!))
            );
        }

        return [.. failures.DistinctBy(failure => failure.Assignment.Instance)];
    }

    public static string Warning(Assignment assignment, string error) =>
        $"The data of {assignment.DisplayName} was not copied before this deploy ({error}), so 'rollback --data' would need an older copy.";

    /// <returns>Why the node has not done its work, or null.</returns>
    public static async Task<string?> RequestAsync(
        ClusterSession session,
        DataCall call,
        Assignment assignment,
        NodeId id,
        CancellationToken cancel
    )
    {
        var state = session.Store.Read().State;
        if (
            state.Nodes.Find(id) is not { IsRemoved: false, IsUnresponsive: false } node
            || !StandbySchedule.MayCopy(state, assignment)
        )
        {
            return "a node is down, or a job is using the data";
        }

        var source = new HomeSource(session, node, what => new StreamOpening { What = what, Replica = $"{assignment.Instance}" });
        return await source.CallAsync(call, cancel) switch
        {
            { Exit: not null } => null,
            { Failure.StatusCode: StatusCode.Unimplemented } => $"{node.Name} needs a newer pryvd for that",
            { Failure: { } failure } when !cancel.IsCancellationRequested =>
                $"on {node.Name}, {ConnectionFailure.Reason(failure)}",
            _ => $"{node.Name} did not finish in time",
        };
    }
}

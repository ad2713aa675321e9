using Grpc.Core;
using Pryv.V1;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Users;
using Pryvd.Operations;
using Pryvd.Rpc;

namespace Pryvd.Api;

/// <summary>
/// Forwards an operator's decision about lost data to the node that holds the instance's data folder. If that node was removed,
/// the instance is first assigned to another node.
/// </summary>
internal sealed class DataDecisions(NodeHost host, InstanceReassigner rehoming)
{
    /// <summary>How long to retry the request while the instance's new node has not yet learned of its assignment.</summary>
    private static readonly TimeSpan AssignmentTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(50);

    /// <exception cref="RpcException">
    /// The request is invalid, the instance has no data folder, or the instance's node rejected the request or is unreachable.
    /// </exception>
    public async Task<DecideDataReply> SendAsync(DecideDataRequest request, ServerCallContext context)
    {
        InstanceNode.RequireOperator(host.RequireSession());
        var instance = Validate(request);
        AuditLog.SetSubject(context, $"component/{instance}");
        RequireFolderOfNode(instance, request);
        RequireNoLastReplicas(instance, request);
        var isNew = await rehoming.EnsureAsync(
            instance,
            request.Node,
            request.Adopt.Length > 0 ? "component adopt" : "component forget-data",
            mayLeave: false,
            context
        );
        for (var deadline = Deadline.In(AssignmentTimeout); ; )
        {
            try
            {
                return await InstanceNode.ForwardAsync(
                    host,
                    instance,
                    "only that node can change its data",
                    () => host.Workloads.DecideDataAsync(request, context.CancellationToken),
                    node =>
                        node.DecideDataAsync(request, deadline: context.Deadline, cancellationToken: context.CancellationToken)
                );
            }
            catch (RpcException failure) when (isNew && failure.StatusCode == StatusCode.NotFound && !deadline.IsExpired)
            {
                await Task.Delay(RetryDelay, host.Clock, context.CancellationToken);
            }
        }
    }

    private static InstanceId Validate(DecideDataRequest request) =>
        request.DecisionCase switch
        {
            DecideDataRequest.DecisionOneofCase.Adopt
                when !request.Adopt.StartsWith('/') && !request.Adopt.StartsWith(LostHome.Homes, StringComparison.Ordinal) =>
                throw Errors.Invalid(
                    "The folder must be on the project's node. Specify an absolute path, or a path in that node's "
                        + $"data folder, such as {LostHome.Homes}core/0.moved-17."
                ),
            DecideDataRequest.DecisionOneofCase.Adopt => RequestParser.ParseInstance(request.Instance),
            DecideDataRequest.DecisionOneofCase.Forget when request.Forget => RequestParser.ParseInstance(request.Instance),
            _ => throw Errors.Invalid(
                "Specify the data that the project should use: either a folder to adopt, or an empty folder."
            ),
        };

    /// <summary>The replicas of an instance's users would follow its empty folder.</summary>
    private void RequireNoLastReplicas(InstanceId instance, DecideDataRequest request)
    {
        var session = host.RequireSession();
        if (
            request.Forget
            && !UserReplicaRules.IsServing(session.Store.Read().State, instance.First)
            && new UserTakeovers(session).UsersWithReplicas(instance.First) is { Count: > 0 } users
        )
        {
            throw Errors.Conflict(
                $"Nothing was changed: the replicas of {UserPromotion.NamesOf(users)} would be emptied too. "
                    + $"'pryvd user move --from {instance.First} --accept-loss' lets them take over, and "
                    + "'pryvd user replicate USER --to INSTANCE --end --accept-loss' deletes one."
            );
        }
    }

    private void RequireFolderOfNode(InstanceId instance, DecideDataRequest request)
    {
        var state = host.RequireSession().Store.Read().State;
        if (
            request is { Adopt.Length: > 0, Node: "" }
            && state.Running.Assignments.Find(instance) is { } assignment
            && LostHome.IsHomeNodeRemoved(state, assignment)
        )
        {
            throw Errors.Invalid(
                $"{state.NameOf(instance)} was on node {state.Nodes.Find(assignment.Node)?.Name ?? assignment.Node.Value}, which was "
                    + $"removed from the cluster. Specify the node that has the folder: --from NODE:{request.Adopt}"
            );
        }
    }
}

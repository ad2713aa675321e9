using Grpc.Core;
using Pryv.V1;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model.Components;
using Pryvd.Rpc;

namespace Pryvd.Api;

/// <summary>
/// Forwards an operator's decision about lost data to the node that has the home. If that node was removed, the instance is first
/// assigned to another node (S7).
/// </summary>
internal sealed class DataDecisions(NodeHost host, Rehoming rehoming)
{
    /// <summary>How long to retry while a newly assigned node has not yet seen the assignment.</summary>
    private static readonly TimeSpan ReadingPatience = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    /// <exception cref="RpcException">The request is invalid, the home does not exist, or its node rejected the request or is
    /// unreachable.</exception>
    public async Task<DecideDataReply> SendAsync(DecideDataRequest request, ServerCallContext context)
    {
        InstanceNode.RequireOperator(host.RequireSession());
        var instance = Checked(request);
        AuditLog.SetSubject(context, $"component/{instance}");
        RequireFolderOfNode(instance, request);
        var isNew = await rehoming.EnsureAsync(instance, request.Node, request.Adopt.Length > 0 ? "component adopt" : "component forget-data", mayLeave: false, context);
        for (var giveUp = Deadline.In(ReadingPatience); ;)
        {
            try
            {
                return await InstanceNode.AskAsync(
                    host, instance, "only that node can change its data", () => host.Workloads.DecideDataAsync(request, context.CancellationToken),
                    node => node.DecideDataAsync(request, deadline: context.Deadline, cancellationToken: context.CancellationToken));
            }
            catch (RpcException failure) when (isNew && failure.StatusCode == StatusCode.NotFound && !giveUp.IsOver)
            {
                await Task.Delay(Pause, context.CancellationToken);
            }
        }
    }

    private static InstanceId Checked(DecideDataRequest request) => request.DecisionCase switch
    {
        DecideDataRequest.DecisionOneofCase.Adopt when !request.Adopt.StartsWith('/') && !request.Adopt.StartsWith(LostHome.Homes, StringComparison.Ordinal) =>
            throw Errors.Invalid($"The folder must be on the node that has the home. Give an absolute path, or a path in that node's data folder, as in {LostHome.Homes}core/0.moved-17."),
        DecideDataRequest.DecisionOneofCase.Adopt => Requested.Instance(request.Instance),
        DecideDataRequest.DecisionOneofCase.Forget when request.Forget => Requested.Instance(request.Instance),
        _ => throw Errors.Invalid("Specify the data that the instance should use: a folder to adopt, or no data."),
    };

    private void RequireFolderOfNode(InstanceId instance, DecideDataRequest request)
    {
        var state = host.RequireSession().Store.Read().State;
        if (request is { Adopt.Length: > 0, Node: "" } && state.Running.Assignments.Find(instance) is { } held && LostHome.IsHomeGone(state, held))
        {
            throw Errors.Invalid($"{instance} was on node {state.Nodes.Find(held.Node)?.Name ?? held.Node.Value}, which was removed from the cluster. Specify the node that has the folder: --from NODE:{request.Adopt}");
        }
    }
}

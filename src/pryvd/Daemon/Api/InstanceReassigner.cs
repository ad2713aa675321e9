using Grpc.Core;
using Pryv.V1;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;
using Pryvd.Rpc;

namespace Pryvd.Api;

/// <summary>
/// Assigns an instance that lost its data to an active node before the data is restored. Uses the requested node, or else the
/// best available node.
/// </summary>
internal sealed class InstanceReassigner(NodeHost host, LeaderCalls leader)
{
    private const string MoveMethod = "/pryv.v1.Jobs/MoveInstance";
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan Margin = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Assigns the instance to an active node and waits for the assignment. Does nothing if the instance is already on the
    /// requested node. Also does nothing if no node was requested and the instance's data folder still exists.
    /// </summary>
    /// <param name="instance">The instance, or its primary if it has replicas.</param>
    /// <param name="to">Name of the target node, or empty for the best available node.</param>
    /// <param name="cause">The reason for the reassignment, which is recorded in the event history.</param>
    /// <param name="mayLeave">Whether the target node may be outside the instance's required location.</param>
    /// <returns>True if the instance was assigned to a different node.</returns>
    /// <exception cref="RpcException">The node does not exist, the instance's data is on another node, or no node can host the
    /// instance.</exception>
    public Task<bool> EnsureAsync(InstanceId instance, string to, string cause, bool mayLeave, ServerCallContext context) =>
        EnsureAsync(
            instance,
            to,
            cause,
            mayLeave,
            Caller.Identify(context, host.RequireSession().NodeName),
            context.Deadline,
            context.CancellationToken
        );

    /// <summary>Assigns the instance for a request that may outlive its call.</summary>
    public async Task<bool> EnsureAsync(
        InstanceId instance,
        string to,
        string cause,
        bool mayLeave,
        Model.Actor actor,
        DateTime deadline,
        CancellationToken cancel
    )
    {
        if (!IsNeeded(host.RequireSession().Store.Read().State, instance, to))
        {
            return false;
        }

        var request = new MoveInstanceRequest
        {
            Instance = instance.ToString(),
            To = to,
            Cause = cause,
            WithoutData = true,
            MayLeave = mayLeave,
        };
        var reply = await leader.CallAsync<WriteReply>(MoveMethod, request, actor, deadline, cancel);
        await WaitForJobAsync(reply.Versions[0], Deadline.FromCall(deadline, Margin, DefaultTimeout), cancel);
        return true;
    }

    /// <exception cref="RpcException">
    /// The target node does not exist, or the instance's data is still on another node.
    /// </exception>
    internal static bool IsNeeded(ClusterState state, InstanceId instance, string to)
    {
        if (to.Length > 0 && state.Nodes.FindActive(to) is null)
        {
            throw Errors.NotFound($"There is no node '{Clip.To(to, Names.MaxName)}'; 'pryvd node list' shows the existing ones.");
        }

        if (
            state.Running.Assignments.Find(instance) is not { } assignment
            || (to.Length > 0 && state.Nodes.FindActive(to)!.Id == assignment.Node)
        )
        {
            return false;
        }

        if (to.Length > 0 && !LostHome.IsHomeNodeRemoved(state, assignment) && !LostHome.IsLost(state, assignment))
        {
            throw Errors.Conflict(
                $"{state.NameOf(instance)} has its data on node {state.Nodes.Find(assignment.Node)?.Name}. "
                    + $"'{Suggestion.Move.For(state, instance)} --to {to}' moves the project and its data."
            );
        }

        return to.Length > 0 || LostHome.IsHomeNodeRemoved(state, assignment);
    }

    private async Task WaitForJobAsync(long job, Deadline deadline, CancellationToken cancel)
    {
        var store = host.RequireSession().Store;
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(deadline.Remaining);
        try
        {
            for (var view = store.Read(); ; view = store.Read())
            {
                if (view.State.Jobs.GetValueOrDefault(job) is { IsOpen: false } ended)
                {
                    if (ended.State != JobState.Done)
                    {
                        throw Errors.Conflict(Sentence.WithPeriod(ended.Message));
                    }

                    return;
                }

                await store.WaitAppliedAsync(view.Position.Index.Next(), timeout.Token);
            }
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw Errors.Conflict(
                $"Job {job} is still looking for a node: "
                    + $"{Sentence.WithPeriod(store.Read().State.Jobs.GetValueOrDefault(job)?.Message ?? "")} Follow it with "
                    + $"'pryvd job watch {job}', and run the command again when it has finished."
            );
        }
    }
}

using Microsoft.Extensions.Logging;
using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Users;

namespace Pryvd.Operations.Work;

/// <summary>
/// Raises an alert for the instances on this node whose replicas of users stand still. It looks only at their age, and runs apart
/// from <see cref="UserReplicator"/>, so it also notices a hook that hangs, a halted job and a source that is down.
/// </summary>
internal sealed class UserReplicaWatchdog(AgentContext context)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MaxStandstill = TimeSpan.FromSeconds(30);

    /// <summary>For each replica: the time of its newest data, and the timestamp at which that was first seen.</summary>
    private Dictionary<string, (long? DataMs, long Since)> _progress = [];

    private HashSet<InstanceId> _stalled = [];

    public PeriodicTask Periodic => new("watching the replicas of users", PollInterval, Check);

    private void Check()
    {
        var (state, clock) = (context.Session.Store.Read().State, context.Session.Clock);
        var (progress, stalled) = (new Dictionary<string, (long? DataMs, long Since)>(), new HashSet<InstanceId>());
        foreach (var replica in state.UserReplicas.All)
        {
            if (
                state.Running.Assignments.ServingOf(replica.Instance) is not { Wanted: true } here
                || here.Node != context.Self.Node
            )
            {
                continue;
            }

            var dataMs = UserReplicaCalls.DataMsOf(context, replica);
            var isUnchanged = _progress.TryGetValue(replica.Id, out var last) && (dataMs is null || dataMs == last.DataMs);
            progress[replica.Id] = isUnchanged ? last : (dataMs, clock.GetTimestamp());
            if (isUnchanged && clock.GetElapsedTime(last.Since) >= MaxStandstill && stalled.Add(here.Instance))
            {
                Report(here.Instance, replica);
            }
        }

        foreach (var recovered in _stalled.Except(stalled))
        {
            context.Session.Problems.Set(TaskOf(recovered), null);
        }

        (_progress, _stalled) = (progress, stalled);
    }

    private void Report(InstanceId instance, UserReplica replica)
    {
        var warning = new NodeWarning(NodeWarningKind.UserTaskFailed, $"{instance}") { Detail = UserReplicator.Activity };
        context.Session.Problems.Set(TaskOf(instance), warning);
        if (!_stalled.Contains(instance))
        {
            context.Session.Context.Logger.LogWarning(
                "The replica of {User} in {Instance} is not being updated: the user's instance is down, a job is working on "
                    + "the user, or a hook is slow or failing. 'pryvd user show' gives its age",
                replica.Name,
                instance
            );
        }
    }

    private static string TaskOf(InstanceId instance) => $"stalled user replicas {instance}";
}

using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;

namespace Pryvd.Alerts;

/// <summary>Reports the replicas of users that no node updates. Any other standstill is reported by the replica's node.</summary>
internal static class UserReplicaAlerts
{
    public static IEnumerable<Notice> Collect(ClusterState state)
    {
        foreach (var (instance, count) in state.UserReplicas.All.CountBy(replica => replica.Instance))
        {
            if (state.Running.Components.GetValueOrDefault(instance.Component) is not { Deleting: false, Stopped: false })
            {
                continue;
            }

            var replicas = count == 1 ? "its replica of a user is" : $"its replicas of {count} users are";
            if (FindCause(state, instance) is { } cause)
            {
                yield return new Notice(
                    AlertCode.UserTaskFailed,
                    $"instance/{instance}",
                    $"{instance} {cause}, so {replicas} not updated."
                )
                {
                    IsTransient = state.Running.Assignments.ServingOf(instance) is { Wanted: false },
                    Command = Suggestion.Show.For(instance.Component),
                };
            }
        }
    }

    private static string? FindCause(ClusterState state, InstanceId instance) =>
        state.Running.Assignments.ServingOf(instance) switch
        {
            null => "is on no node",
            { Wanted: false } => "is stopped",
            var assignment when state.Nodes.Find(assignment.Node) is not { IsUnresponsive: false, IsRemoved: false } =>
                "is on a node that is down",
            _ => null,
        };
}

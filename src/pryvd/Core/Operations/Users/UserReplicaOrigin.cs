using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Users;

namespace Pryvd.Operations;

/// <summary>
/// Identifies the data on both sides of a pass that updates a user's replica. The application's cursor is valid only while
/// neither side's data has been replaced.
/// </summary>
/// <param name="Target">Changes when the replica's data is no longer what the pass has left.</param>
/// <param name="Source">Changes when the user's own data may have gone back in time, or has moved.</param>
/// <param name="LastJob">The id of the newest job at the time of the pass.</param>
internal sealed record UserReplicaOrigin(string Target, string Source, long LastJob)
{
    public static UserReplicaOrigin From(ClusterState state, User user, UserReplica replica) =>
        new(
            $"{user.CreatedAt} {replica.Changed} {DataOf(state, replica.Instance)}",
            DataOf(state, user.Instance),
            state.Jobs.Keys.DefaultIfEmpty().Max()
        );

    /// <summary>Whether a pass in the given state may copy only the changes since this pass.</summary>
    public bool IsContinuedBy(ClusterState state, User user, UserReplica replica)
    {
        var now = From(state, user, replica);
        var newer = state.Jobs.Values.Where(job => job.Id > LastJob).ToList();

        // A job that has been pruned may have restored the user.
        var hasAllJobs = newer.Count == now.LastJob - LastJob;
        return (now.Target, now.Source) == (Target, Source)
            && hasAllJobs
            && !newer.Exists(job =>
                (UserMoveJob.Read(job) ?? UserRestoreJob.Read(job)) is { } transfer
                && transfer.From.Component == user.Component
                && UserName.KeyOf(transfer.User) == user.Key
            );
    }

    private static string DataOf(ClusterState state, InstanceId instance) =>
        state.Running.Assignments.ServingOf(instance) is { } assignment
            ? $"{assignment.Instance} {assignment.Generation} {assignment.History.Lineage}"
            : $"{instance}";
}

using Pryv.V1;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;

namespace Pryvd.Operations;

/// <summary>Recognizes instances that have lost their data, and data that is newer than their backups.</summary>
public static class LostData
{
    /// <summary>False for a follower, which copies its data from the primary. Restoring it would also reset the primary.</summary>
    public static bool NeedsRestore(Instance instance) => instance is { State: "data_lost", Role: not "follower" };

    /// <summary>Returns the name under which the instance's backups are stored. All replicas share this name.</summary>
    public static string SubjectOf(Instance instance) =>
        InstanceId.TryParse(instance.Id, out var id) ? $"{id.First}" : instance.Id;

    /// <summary>
    /// Describes data that is newer than the last backup, or returns null. The user must be warned, because a standby copy with
    /// that data is deleted soon after a restore.
    /// </summary>
    public static string? DescribeNewerData(Instance instance, Func<long, string> formatTime)
    {
        if (instance.NewerData)
        {
            return instance.Detail;
        }

        if (instance.Standby is { } standby && standby.MomentMs > instance.SavedMs)
        {
            return $"'{Suggestion.Failover.For(instance.Id)}' fails over to its standby on node {standby.Node}, "
                + $"from {formatTime(standby.MomentMs)}";
        }

        if (instance.DiskMs > instance.SavedMs)
        {
            var saved = instance.SavedMs > 0 ? $"from {formatTime(instance.SavedMs)}" : "not known";
            return $"node {instance.Node} was restored from a disk image of {formatTime(instance.DiskMs)}, and the last backup "
                + $"is {saved}; '{Suggestion.Explain.For(instance.Id)}' shows how to continue with the data on that disk";
        }

        return null;
    }
}

using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using RemainingData = Pryv.Internal.V1.RemainingData;

namespace Pryvd.Operations;

/// <summary>Determines which data folders on a node still contain an erased user's data, and when those folders expire.</summary>
public static class RemainingCopies
{
    /// <summary>Returns the data folders that may still contain the erased user's data.</summary>
    /// <param name="copies">All data folders on the node.</param>
    /// <param name="instances">The instances that store or previously stored the user's data.</param>
    /// <param name="renewed">The instances whose standby copy on this node was synced after the user's data was deleted.</param>
    public static IEnumerable<DataCopy> Find(
        IEnumerable<DataCopy> copies,
        IReadOnlyCollection<InstanceId> instances,
        IReadOnlyCollection<InstanceId> renewed,
        ClusterState state,
        long nowMs
    )
    {
        var copied = instances.SelectMany(instance => CopiedData.InstancesFrom(state, instance)).ToList();
        var clones = instances.Concat(copied).SelectMany(instance => Clones.InstancesFrom(state, instance)).ToList();
        List<InstanceId> all = [.. instances, .. copied, .. clones];
        var candidates = WithoutEarlierHistory([.. copies.Where(copy => MayHaveUser(copy, all))], state);
        foreach (var copy in candidates.Select(copy => CopyPolicy.Describe(copy, state, nowMs)))
        {
            var isCopied = copy.Instance is { } owner && copied.Contains(owner.First);
            var isClean = copy.Role switch
            {
                CopyRole.Home when isCopied || clones.Contains(copy.Instance!.Value) => false,
                CopyRole.Home => CopyPolicy.IsLive(state, copy) && IsHandledByHook(state, copy.Instance!.Value),
                CopyRole.Standby => renewed.Contains(copy.Instance!.Value),
                _ => false,
            };
            if (isClean)
            {
                continue;
            }

            yield return copy switch
            {
                { Role: CopyRole.Home, Reason: CopyReason.None } when isCopied => copy with { Reason = CopyReason.Copied },
                { Role: CopyRole.Home, Reason: CopyReason.None } when clones.Contains(copy.Instance!.Value) => copy with
                {
                    Reason = CopyReason.Cloned,
                },
                _ => copy,
            };
        }
    }

    /// <summary>Describes one copy that may still contain the deleted user's data.</summary>
    /// <param name="homes">Absolute path of the folder that holds the data folders of all instances on the node.</param>
    public static RemainingData Describe(DataCopy copy, string homes, string node, long nowMs)
    {
        var (what, hasEnd) = copy switch
        {
            { MountPoint.Length: > 0 } => ("data that contains a mount point, which must be deleted manually,", false),
            { AwaitsHealth: true } => (
                $"the previous data of {copy.Instance}, kept until the instance is healthy on its new node,",
                false
            ),
            { Role: CopyRole.Home, Reason: CopyReason.Unassigned } => (
                $"the data of {copy.Instance}, an instance that was removed,",
                true
            ),
            { Reason: CopyReason.Cloned } => (
                $"the data of the clone {copy.Instance}, until it has run the 'delete' hook or is purged,",
                false
            ),
            { Reason: CopyReason.Copied } => (
                $"the data that was copied to {copy.Instance}, unless it was anonymized, until it is replaced or purged,",
                false
            ),
            { Role: CopyRole.History } => ($"the history of {copy.Instance}, whose last snapshot to expire is", true),
            { Role: CopyRole.Home, Reason: CopyReason.None } => (
                $"the data of {copy.Instance}, until that replica runs again,",
                false
            ),
            { Role: CopyRole.Standby, Reason: CopyReason.None } => (
                $"the standby of {copy.Instance}, until it has been synced twice after the deletion,",
                false
            ),
            { Role: CopyRole.Standby } => ($"the previous standby of {copy.Instance}", true),
            { Role: CopyRole.PreUpdate } => ($"the data of {copy.Instance} from before an update", true),
            { Role: CopyRole.Staging } => ($"the working copy of job {copy.Job}, until that job ends,", false),
            { Role: CopyRole.Trash } => ("data that is being deleted", false),
            { Role: CopyRole.Orphaned } => ("an orphaned folder, which must be deleted manually,", false),
            _ => ($"the previous data of {copy.Instance}", true),
        };
        var untilMs = hasEnd && copy.ExpiresMs is { } expiresMs ? Math.Max(expiresMs, nowMs) : 0;
        var folder = copy.Role == CopyRole.PreUpdate ? copy.DataFolder : copy.Folder;
        return Item(untilMs, $"{what} in {homes}/{folder} on {node}");
    }

    /// <param name="untilMs">When the data expires; 0 if that is unknown.</param>
    public static RemainingData Item(long untilMs, string description) => new() { UntilMs = untilMs, Description = description };

    /// <summary>
    /// Drops all but one of each instance's older snapshots from the list. The snapshot that expires last is kept.
    /// </summary>
    private static IEnumerable<DataCopy> WithoutEarlierHistory(IReadOnlyList<DataCopy> copies, ClusterState state)
    {
        var byRole = CopyPolicy.WithHistoryExpiry(copies, state).ToLookup(copy => copy.Role == CopyRole.History);
        var lastToExpire = byRole[true].GroupBy(copy => copy.Instance).Select(history => history.MaxBy(copy => copy.ExpiresMs)!);
        return byRole[false].Concat(lastToExpire);
    }

    /// <summary>
    /// Whether the data folder belongs to one of the instances. If only the folder's component is known, it matches every
    /// instance of that component.
    /// </summary>
    private static bool MayHaveUser(DataCopy copy, IEnumerable<InstanceId> instances) =>
        instances.Any(instance => copy.Instance is { } own ? own.First == instance.First : copy.Component == instance.Component);

    /// <summary>
    /// Whether the 'delete' hook also removes the user's data from this replica. The hook runs only on the primary. A follower
    /// receives the deletion through replication, but only if both replicas are serving.
    /// </summary>
    private static bool IsHandledByHook(ClusterState state, InstanceId instance) =>
        state.Running.Assignments.ServingOf(instance.First) is { } primary
        && (
            primary.Instance == instance
            || (state.Running.IsServing(primary) && state.Running.IsServing(state.Running.Assignments.Find(instance)!))
        );
}

using System.Globalization;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Operations;

/// <summary>Decides which copies on a node still have the data of an erased user, and until when.</summary>
public static class RemainingCopies
{
    /// <param name="copies">The node's catalogue.</param>
    /// <param name="instances">The instances that have or had the user.</param>
    /// <param name="renewed">The instances whose standby on this node was copied again after the deletion.</param>
    public static IEnumerable<DataCopy> Find(
        IEnumerable<DataCopy> copies,
        IReadOnlyCollection<InstanceId> instances,
        IReadOnlyCollection<InstanceId> renewed,
        ClusterState state,
        long nowMs
    )
    {
        var candidates = copies.Where(copy => MayHaveUser(copy, instances));
        foreach (var copy in candidates.Select(copy => CopyPolicy.Describe(copy, state, nowMs)))
        {
            var isClean = copy.Role switch
            {
                CopyRole.Home => CopyPolicy.IsLive(state, copy) && IsHandledByHook(state, copy.Instance!.Value),
                CopyRole.Standby => renewed.Contains(copy.Instance!.Value),
                _ => false,
            };
            if (!isClean)
            {
                yield return copy;
            }
        }
    }

    /// <summary>A line for <see cref="UserEraseJob.Remains"/>.</summary>
    /// <param name="homes">The absolute path of the node's homes.</param>
    public static string Line(DataCopy copy, string homes, string node, long nowMs)
    {
        var (what, hasEnd) = copy switch
        {
            { MountPoint.Length: > 0 } => ("data with a mount point, which only an operator deletes,", false),
            { AwaitsHealth: true } => (
                $"the former data of {copy.Instance}, kept until the instance is healthy on its new node,",
                false
            ),
            { Role: CopyRole.Home, Reason: CopyReason.Unassigned } => (
                $"the data of {copy.Instance}, an instance that was removed,",
                true
            ),
            { Role: CopyRole.Home, Reason: CopyReason.None } => (
                $"the data of {copy.Instance}, until that copy runs again,",
                false
            ),
            { Role: CopyRole.Standby, Reason: CopyReason.None } => (
                $"the standby of {copy.Instance}, until two rounds have copied the instance without the user,",
                false
            ),
            { Role: CopyRole.Standby } => ($"the former standby of {copy.Instance}", true),
            { Role: CopyRole.PreUpdate } => ($"the data of {copy.Instance} from before an update", true),
            { Role: CopyRole.Staging } => ($"the working copy of job {copy.Job}, until that job ends,", false),
            { Role: CopyRole.Trash } => ("data that is being deleted", false),
            { Role: CopyRole.Orphaned } => ("an orphaned folder, which only an operator deletes,", false),
            _ => ($"the former data of {copy.Instance}", true),
        };
        var untilMs = hasEnd && copy.ExpiresMs is { } expiresMs ? Math.Max(expiresMs, nowMs) : 0;
        var folder = copy.Role == CopyRole.PreUpdate ? copy.DataFolder : copy.Folder;
        return string.Create(CultureInfo.InvariantCulture, $"{untilMs} {what} in {homes}/{folder} on {node}");
    }

    /// <summary>A folder whose name says nothing may be a copy of any instance of its component.</summary>
    private static bool MayHaveUser(DataCopy copy, IEnumerable<InstanceId> instances) =>
        instances.Any(instance => copy.Instance is { } own ? own.First == instance.First : copy.Component == instance.Component);

    /// <summary>The job itself reports the copy that takes writes. A follower gets the deletion only while both run.</summary>
    private static bool IsHandledByHook(ClusterState state, InstanceId instance) =>
        state.Running.Assignments.ServingOf(instance.First) is { } primary
        && (
            primary.Instance == instance
            || (state.Running.IsServing(primary) && state.Running.IsServing(state.Running.Assignments.Find(instance)!))
        );
}

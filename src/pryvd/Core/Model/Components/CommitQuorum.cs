namespace Pryvd.Model.Components;

/// <summary>Selects whether a synchronous primary keeps accepting writes while it has no follower.</summary>
public enum WithoutFollower
{
    Continue,
    Refuse,
}

/// <summary>Records where a primary's acknowledged commits are. Both sets have one bit for each replica number.</summary>
/// <param name="Awaited">A commit waits for any one of these followers. If there is none, the primary runs alone.</param>
/// <param name="Holders">
/// Each acknowledged commit is on at least one of these followers, so the most advanced of them has all. Empty if that is not
/// known.
/// </param>
/// <param name="Term">The log index at which the primary got its role or its data was replaced.</param>
public readonly record struct CommitQuorum(int Awaited, int Holders, long Term)
{
    public static int SetOf(IEnumerable<Assignment> copies) =>
        copies.Aggregate(0, (set, copy) => set | (1 << copy.Instance.Copy));

    public static bool Contains(int set, Assignment copy) => (set & (1 << copy.Instance.Copy)) != 0;

    public static IEnumerable<int> NumbersIn(int set) =>
        Enumerable.Range(0, ComponentSpec.MaxReplicas).Where(copy => (set & (1 << copy)) != 0);

    public static List<Assignment> FollowersOf(ComponentTables running, Assignment primary) =>
        [.. running.Assignments.CopiesOf(primary.Instance).Where(copy => copy.Role == InstanceRole.Follower)];

    /// <summary>
    /// Returns the holders, or none if one of them has been removed or has lost its data since they were recorded.
    /// </summary>
    public static List<Assignment> HoldersOf(ComponentTables running, Assignment primary)
    {
        var inSync = FollowersOf(running, primary).FindAll(copy => copy.InSync);
        return SetOf(inSync) == primary.Quorum.Holders ? inSync : [];
    }

    /// <summary>
    /// Returns the holders whose data still exists. After its machine has restarted, the primary starts only when one of them has
    /// confirmed that it is not ahead, because the primary's disk may have been reset to an older image.
    /// </summary>
    public static List<Assignment> RemainingHoldersOf(ClusterState state, Assignment primary) =>
        FollowersOf(state.Running, primary)
            .FindAll(copy =>
                copy.InSync
                && state.Nodes.Find(copy.Node) is { IsRemoved: false }
                && state.Running.StatusOf(copy)?.State != InstanceState.DataLost
            );

    /// <summary>
    /// Returns the holders that a starting primary may be waiting for, because none of them runs. Empty if they do not hold up its
    /// start.
    /// </summary>
    public static List<Assignment> AwaitedAtStart(ClusterState state, Assignment primary)
    {
        var isStarting =
            primary is { Role: InstanceRole.Primary, Spec.IsSynchronous: true, Wanted: true }
            && IsResponsive(primary)
            && state.Running.StatusOf(primary)?.State == InstanceState.Starting;
        var holders = isStarting ? RemainingHoldersOf(state, primary) : [];
        return holders.Exists(copy => IsResponsive(copy) && state.Running.IsServing(copy)) ? [] : holders;

        bool IsResponsive(Assignment replica) => state.Nodes.Find(replica.Node) is { IsUnresponsive: false, IsRemoved: false };
    }
}

using Pryv.Internal.V1;
using Pryvd.Model.Components;

namespace Pryvd.Commands;

/// <summary>
/// Tracks which follower replicas have every write that their primary acknowledged. This information is stored in the Raft log,
/// because it determines which follower may be promoted after a cluster-wide power failure.
/// </summary>
internal static partial class DecideCommand
{
    private static string? Sync(StateTransaction transaction, Decision decision, Assignment old)
    {
        var primary = transaction.State.Running.Assignments.PrimaryOf(old.Instance);
        if (old.Role != InstanceRole.Follower || primary is null || primary.Changed.Value != decision.PrimaryChanged)
        {
            return $"{old.Instance} is not a follower, or its primary has changed in the meantime";
        }

        SetInSync(transaction, old, decision, decision.Action == InSyncAction);
        return null;
    }

    /// <summary>
    /// Records the time at which the instance started waiting for a failover, so that every node can show how long it has waited.
    /// </summary>
    private static string? RecordFailoverWait(StateTransaction transaction, Decision decision, Assignment old)
    {
        var next = old with { AwaitingMs = transaction.TimeMs };
        transaction.Put(next);
        transaction.Emit(
            "instance.waits",
            InstanceTransactionExtensions.Subject(old.Instance),
            transaction.Show(old),
            transaction.Show(WithReason(next, decision))
        );
        return null;
    }

    /// <summary>
    /// Marks replicas as out of sync, because their data or their primary may have changed. Each must catch up again to count as
    /// in sync.
    /// </summary>
    public static void MarkOutOfSync(StateTransaction transaction, IEnumerable<Assignment> copies)
    {
        foreach (var copy in copies.Where(copy => copy.InSync).ToList())
        {
            transaction.Put(copy with { InSync = false, SyncMs = transaction.TimeMs });
        }
    }

    /// <summary>
    /// Records whether a follower is in sync with its primary. This does not count as a change to the assignment, because the
    /// follower's node has nothing to do.
    /// </summary>
    private static void SetInSync(StateTransaction transaction, Assignment old, Decision decision, bool isInSync)
    {
        if (old.InSync != isInSync)
        {
            var next = old with { InSync = isInSync, SyncMs = transaction.TimeMs };
            transaction.Put(next);
            transaction.Emit(
                isInSync ? "instance.in_sync" : "instance.out_of_sync",
                InstanceTransactionExtensions.Subject(old.Instance),
                transaction.Show(old),
                transaction.Show(WithReason(next, decision))
            );
        }
    }
}

using Pryv.Internal.V1;
using Pryvd.Model.Components;

namespace Pryvd.Commands;

/// <summary>
/// Tracks which followers have every write that their primary acknowledged. This is replicated, because it determines which
/// follower may be promoted after a cluster-wide power failure.
/// </summary>
internal static partial class DecideCommand
{
    private static string? Sync(Draft draft, Decision decision, Assignment old)
    {
        var primary = draft.State.Running.Assignments.PrimaryOf(old.Instance);
        if (old.Role != InstanceRole.Follower || primary is null || primary.Changed.Value != decision.PrimaryChanged)
        {
            return $"{old.Instance} follows nobody, or its primary was changed meanwhile";
        }

        Set(draft, old, decision, decision.Action == InSyncAction);
        return null;
    }

    /// <summary>Records when the wait for a failover began, so that every node can report it.</summary>
    private static string? Await(Draft draft, Decision decision, Assignment old)
    {
        var next = old with { AwaitingMs = draft.TimeMs };
        draft.Put(next);
        draft.Emit("instance.waits", InstanceDrafts.Subject(old.Instance), draft.Show(old), draft.Show(WithReason(next, decision)));
        return null;
    }

    /// <summary>
    /// Marks copies as out of sync because their primary or their data may have changed. They must prove again that they have
    /// caught up.
    /// </summary>
    public static void Unsync(Draft draft, IEnumerable<Assignment> copies)
    {
        foreach (var copy in copies.Where(copy => copy.InSync).ToList())
        {
            draft.Put(copy with { InSync = false, SyncMs = draft.TimeMs });
        }
    }

    /// <summary>The assignment's change index stays the same, because nothing changes for its node.</summary>
    private static void Set(Draft draft, Assignment old, Decision decision, bool isInSync)
    {
        if (old.InSync != isInSync)
        {
            var next = old with { InSync = isInSync, SyncMs = draft.TimeMs };
            draft.Put(next);
            draft.Emit(isInSync ? "instance.in_sync" : "instance.out_of_sync", InstanceDrafts.Subject(old.Instance), draft.Show(old), draft.Show(WithReason(next, decision)));
        }
    }
}

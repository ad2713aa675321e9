using Pryvd.Model;

namespace Pryvd.Commands;

/// <summary>
/// Deletes rows that exceed their limits, a few with each command. This keeps every command fast, and every node deletes the same
/// rows at the same index (invariants 4 and 10).
/// </summary>
internal static class Pruning
{
    public static void Apply(Draft draft, IRecords records)
    {
        PruneEvents(draft, records);
        PruneDeletedVar(draft);
    }

    /// <summary>
    /// Removes versions of a variable beyond the configured history length, and returns the oldest remaining version.
    /// </summary>
    public static long PruneVersions(Draft draft, VarName name, long newest, long kept)
    {
        var wanted = Math.Max(kept, newest - draft.State.Settings.HistoryMaxVersions + 1);
        var oldest = Math.Min(wanted, kept + Limits.PrunedVersions);
        for (var version = kept; version < oldest; version++)
        {
            draft.RemoveVersion(name, version);
        }

        return oldest;
    }

    private static void PruneEvents(Draft draft, IRecords records)
    {
        var excess = records.EventCount + draft.Events - draft.State.Settings.EventsMaxCount;
        var horizonMs = draft.TimeMs - (draft.State.Settings.EventsMaxAgeHours * 3_600_000);
        // A command that emits many events must prune even more, or the events would grow beyond their limit.
        var most = Math.Max(Limits.PrunedEvents, 2 * draft.Events);
        for (var number = 0; number < most; number++)
        {
            if (records.OldestEvent(number) is not { } old || (excess - number <= 0 && draft.State.PastMs(old.TimeMs) >= horizonMs))
            {
                return;
            }

            draft.Forget(old.Position);
        }
    }

    private static void PruneDeletedVar(Draft draft)
    {
        if (draft.State.Vars.DeletedCount <= Limits.DeletedVars || draft.State.Vars.OldestDeleted is not { } item)
        {
            return;
        }

        var oldest = Math.Min(item.Version, item.OldestVersion + Limits.PrunedVersions);
        for (var version = item.OldestVersion; version < oldest; version++)
        {
            draft.RemoveVersion(item.Name, version);
        }

        if (oldest < item.Version)
        {
            draft.Put(item with { OldestVersion = oldest }, isNewVersion: false);
            return;
        }

        draft.RemoveVersion(item.Name, item.Version);
        draft.Remove(item);
    }
}

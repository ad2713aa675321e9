using Pryvd.Model;

namespace Pryvd.Commands;

/// <summary>
/// Deletes old rows from tables that exceed their size limits. Only a few rows are deleted per command, which keeps commands
/// fast. Every node deletes the same rows at the same log index.
/// </summary>
internal static class StatePruner
{
    public static void Apply(StateTransaction transaction, IRecords records)
    {
        PruneEvents(transaction, records);
        PruneDeletedVar(transaction);
    }

    /// <summary>
    /// Removes versions of a variable beyond the configured history length, and returns the oldest remaining version.
    /// </summary>
    public static long PruneVersions(StateTransaction transaction, VarName name, long newest, long oldestRetained)
    {
        var wanted = Math.Max(oldestRetained, newest - transaction.State.Settings.HistoryMaxVersions + 1);
        var oldest = Math.Min(wanted, oldestRetained + Limits.PrunedVersions);
        for (var version = oldestRetained; version < oldest; version++)
        {
            transaction.RemoveVersion(name, version);
        }

        return oldest;
    }

    private static void PruneEvents(StateTransaction transaction, IRecords records)
    {
        var excess = records.EventCount + transaction.EventCount - transaction.State.Settings.EventsMaxCount;
        var horizonMs = transaction.TimeMs - (transaction.State.Settings.EventsMaxAgeHours * 3_600_000);
        // Prunes at least twice as many events as the command emitted, so that the event table cannot outgrow its limit.
        var maxPruned = Math.Max(Limits.PrunedEvents, 2 * transaction.EventCount);
        for (var number = 0; number < maxPruned; number++)
        {
            if (
                records.OldestEvent(number) is not { } old
                || (excess - number <= 0 && transaction.State.PastMs(old.TimeMs) >= horizonMs)
            )
            {
                return;
            }

            transaction.DeleteEvent(old.Position);
        }
    }

    private static void PruneDeletedVar(StateTransaction transaction)
    {
        if (transaction.State.Vars.DeletedCount <= Limits.DeletedVars || transaction.State.Vars.OldestDeleted is not { } item)
        {
            return;
        }

        var oldest = Math.Min(item.Version, item.OldestVersion + Limits.PrunedVersions);
        for (var version = item.OldestVersion; version < oldest; version++)
        {
            transaction.RemoveVersion(item.Name, version);
        }

        if (oldest < item.Version)
        {
            transaction.Put(item with { OldestVersion = oldest }, isNewVersion: false);
            return;
        }

        transaction.RemoveVersion(item.Name, item.Version);
        transaction.Remove(item);
    }
}

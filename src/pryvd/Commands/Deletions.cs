using Pryv.Internal.V1;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;
using Component = Pryvd.Model.Components.Component;

namespace Pryvd.Commands;

/// <summary>
/// Manages deleted components. Their versions and data are retained until they expire, so that a rollback can restore both. Data
/// is deleted only when a purge command is committed to the log. Each node then deletes the component's data from before that
/// command (<see cref="ComponentTables.EmptyFrom"/>).
/// </summary>
internal static class Deletions
{
    /// <summary>
    /// While a deleted component is waiting to expire, the leader writes a command to the log at least this often. Longer gaps in
    /// the log then reveal that the cluster was down.
    /// </summary>
    public const long WriteIntervalMs = MsPerHour;

    private const long MsPerHour = 3_600_000;

    /// <summary>
    /// The longest gap between two commands in the log that still counts as normal operation. It is twice the interval at which
    /// the leader writes commands, to allow for a leader change.
    /// </summary>
    private const long MaxWriteGapMs = 2 * WriteIntervalMs;

    public static DataRetention DataPolicyOf(DeleteComponent command) =>
        ComponentEnumNames.TryParse<DataRetention>(command.Data, out var data) ? data : DataRetention.Stays;

    /// <summary>
    /// Finishes deleting a component once all its instances, and all components that were generated from it, are gone. Until
    /// then, this method does nothing.
    /// </summary>
    public static void RemoveIfEmpty(StateTransaction transaction, Component component)
    {
        var running = transaction.State.Running;
        if (
            !component.Deleting
            || running.Assignments.ForComponent(component.Name).Any()
            || running.DerivedFrom(component.Name).Any()
        )
        {
            return;
        }

        var deleted = new DeletedComponent(component.Name, component.Version, transaction.Index);
        var isRetained = transaction.State.Cluster is { ClusterVersion: >= CommandVersions.Fourth };
        transaction.Remove(
            component,
            !isRetained
                ? deleted
                : deleted with
                {
                    Stopped = component.Stopped,
                    ExpiresMs =
                        component.DataRetention == DataRetention.Expires
                            ? transaction.TimeMs + (transaction.State.Settings.DeletedHours * MsPerHour)
                            : 0,
                    EmptyFrom = component.EmptyFrom,
                }
        );
        transaction.Emit("component.removed", ComponentCommands.Subject(component.Name), ComponentRow.Show(component), "");
        if (!isRetained)
        {
            transaction.RemoveVersions(component.Name);
        }
        else if (component.DataRetention == DataRetention.Purged)
        {
            Purge(transaction, transaction.State.Running.Deleted[component.Name]);
        }

        if (transaction.State.Running.Deleted.Count > Limits.DeletedComponents)
        {
            var oldest = transaction.State.Running.Deleted.Values.MinBy(item => item.Deleted)!;
            transaction.Remove(Tables.DeletedComponents, oldest);
            transaction.RemoveVersions(oldest.Name);
        }

        if (transaction.State.Running.Components.GetValueOrDefault(component.Spec.Owner) is { } owner)
        {
            RemoveIfEmpty(transaction, owner);
        }
    }

    /// <summary>
    /// Postpones the expiry of all deleted components after an unusually long gap between two commands. Such a gap means that the
    /// cluster was off or its clocks jumped. The gap must not count towards expiry, or downtime or a wrong time server could
    /// cause data to be deleted.
    /// </summary>
    /// <param name="transaction">The transaction of the first command after the gap.</param>
    /// <param name="passedMs">Time since the previous command.</param>
    public static void AdvanceTime(StateTransaction transaction, long passedMs)
    {
        if (passedMs > MaxWriteGapMs)
        {
            ShiftExpiries(transaction, passedMs);
        }
    }

    /// <summary>
    /// Shifts the expiry times of all deleted components when the clock jumps in either direction, so that their remaining time
    /// stays the same.
    /// </summary>
    public static void ShiftExpiries(StateTransaction transaction, long byMs) =>
        ChangeExpiries(transaction, endsMs => Math.Max(1, endsMs + byMs));

    /// <summary>
    /// Cancels the expiry of all deleted components after the cluster was recovered or restored. A component that the recovered
    /// state shows as deleted may have been brought back later, so its data must not be deleted automatically.
    /// </summary>
    public static void CancelExpiries(StateTransaction transaction) => ChangeExpiries(transaction, _ => 0);

    private static void ChangeExpiries(StateTransaction transaction, Func<long, long> change)
    {
        if (transaction.State.Cluster is { ClusterVersion: >= CommandVersions.Fourth })
        {
            transaction
                .State.Running.Deleted.Values.Where(item => item.ExpiresMs > 0)
                .ToList()
                .ForEach(item => transaction.Put(Tables.DeletedComponents, item with { ExpiresMs = change(item.ExpiresMs) }));
        }
    }

    /// <summary>Permanently deletes the retained versions and data of a component that was deleted earlier.</summary>
    /// <returns>Null if the command is not a purge, or no such deleted component exists.</returns>
    public static CommandReply? Purge(StateTransaction transaction, DeleteComponent command)
    {
        if (
            DataPolicyOf(command) != DataRetention.Purged
            || transaction.State.Running.Deleted.GetValueOrDefault(command.Name) is not { } deleted
        )
        {
            return null;
        }

        if (command.HasIfVersion && command.IfVersion != deleted.Version)
        {
            return ComponentCommands.WrongVersion(deleted.Name, deleted.Version, command.IfVersion);
        }

        if (deleted.DataRetention != DataRetention.Purged)
        {
            Purge(transaction, deleted);
        }

        return Reply.Ok([deleted.Version]);
    }

    private static void Purge(StateTransaction transaction, DeletedComponent deleted)
    {
        transaction.Put(Tables.DeletedComponents, deleted with { ExpiresMs = 0, EmptyFrom = transaction.Index.Value });
        transaction.RemoveVersions(deleted.Name);
        transaction
            .State.Running.OrphanedHomes.Values.Where(home => home.Instance.Component == deleted.Name)
            .ToList()
            .ForEach(home => transaction.Remove(Tables.OrphanedHomes, home));
        transaction.Emit("component.purged", ComponentCommands.Subject(deleted.Name), "", "");
    }
}

using Pryv.Internal.V1;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Projects;
using Pryvd.Model.Rows;
using Component = Pryvd.Model.Components.Component;

namespace Pryvd.Commands;

/// <summary>
/// Manages deleted components. Their versions and data are kept for a limited time, so that a rollback can restore both. Data is
/// deleted only after a purge command is committed. Each node then deletes the component's data that is older than that command
/// (<see cref="ComponentTables.EmptyFrom"/>).
/// </summary>
internal static class Deletions
{
    /// <summary>
    /// The leader writes to the Raft log at least this often. A longer gap in the log shows that the cluster was down.
    /// </summary>
    public const long WriteIntervalMs = MsPerHour;

    private const long MsPerHour = 3_600_000;

    /// <summary>
    /// A longer gap between two commands in the log means that the cluster was down. The value is twice the leader's write
    /// interval, to allow for a leader change.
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
        var isRetained = transaction.State.Cluster is { ClusterVersion: >= FeatureVersions.DeletionRetention };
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
                    SparedFrom = component.SparedFrom,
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
    /// Deleted components are kept until an expiry time. After an unusually long gap between two commands, this method postpones
    /// those times by the gap. Otherwise downtime or a clock jump could cause data to be deleted.
    /// </summary>
    /// <param name="transaction">The transaction of the first command after the gap.</param>
    /// <param name="passedMs">Milliseconds since the previous command.</param>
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
    /// Cancels the automatic removal of deleted components' data. Called after the cluster is recovered or restored, because the
    /// older state may list a component as deleted although it was undeleted later.
    /// </summary>
    public static void CancelExpiries(StateTransaction transaction)
    {
        ChangeExpiries(transaction, _ => 0);
        NamespaceCommands.CancelExpiries(transaction);
    }

    private static void ChangeExpiries(StateTransaction transaction, Func<long, long> change)
    {
        if (transaction.State.Cluster is { ClusterVersion: >= FeatureVersions.DeletionRetention })
        {
            transaction
                .State.Running.Deleted.Values.Where(item => item.ExpiresMs > 0)
                .ToList()
                .ForEach(item => transaction.Put(Tables.DeletedComponents, item with { ExpiresMs = change(item.ExpiresMs) }));
        }
    }

    /// <summary>Permanently deletes the retained versions and data of a component that was deleted earlier.</summary>
    /// <returns>Null if the command does not ask to erase a deleted component, or there is no such component.</returns>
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

        if (deleted.DataRetention != DataRetention.Purged || (deleted.SparedFrom > 0 && !command.KeepsCopies))
        {
            Purge(transaction, deleted, command.KeepsCopies);
        }

        return Reply.Ok([deleted.Version]);
    }

    private static void Purge(StateTransaction transaction, DeletedComponent deleted, bool keepsCopies = false)
    {
        // Data that an earlier purge has deleted must not return from a node that was offline.
        var oldestKept = deleted.SparedFrom > 0 ? deleted.SparedFrom : Math.Max(1, deleted.EmptyFrom);
        transaction.Put(
            Tables.DeletedComponents,
            deleted with
            {
                ExpiresMs = 0,
                EmptyFrom = transaction.Index.Value,
                SparedFrom = keepsCopies ? oldestKept : 0,
            }
        );
        var original = transaction.State.Running.Versions.ForComponent(deleted.Name).LastOrDefault()?.Spec.Cloned?.Of;
        transaction.RemoveVersions(deleted.Name);
        foreach (var part in SeparateParts.StoredOf(transaction.State.Running, deleted.Name).ToList())
        {
            Purge(transaction, transaction.State.Running.Deleted[part.Name], keepsCopies);
        }

        ForgetBackups(transaction, deleted.Name);
        ProjectVariables.DeleteIfPurged(transaction, original ?? deleted.Name);

        NamespaceCommands.DeleteVariablesIfPurged(transaction, NamespaceName.OfComponent(deleted.Name));
        NamespaceCommands.RemoveGrantsIfPurged(transaction, NamespaceName.OfComponent(deleted.Name));
        transaction
            .State.Running.OrphanedHomes.Values.Where(home => home.Instance.Component == deleted.Name)
            .ToList()
            .ForEach(home => transaction.Remove(Tables.OrphanedHomes, home));
        transaction.Emit("component.purged", ComponentCommands.Subject(deleted.Name), "", "");
    }

    /// <summary>
    /// The next owner of a name has no backup yet. A restore test would otherwise start a clone with the previous owner's data.
    /// </summary>
    private static void ForgetBackups(StateTransaction transaction, string component)
    {
        if (transaction.State.Cluster is { ClusterVersion: >= FeatureVersions.CompletePurges })
        {
            // Such a key ends in an instance. The others record copies into namespaces, which may outlive their origin.
            bool IsOwn(string key) =>
                key.Split('/') is [.., var name, var number] && name == component && number.All(char.IsAsciiDigit);
            foreach (var record in transaction.State.Backups.Where(item => IsOwn(item.Key)))
            {
                transaction.Remove(Tables.Backups, record);
            }
        }

        if (
            transaction.State.Cluster is { ClusterVersion: >= FeatureVersions.PurgedBackupRecords }
            && NamespaceName.IsQualified(component)
        )
        {
            foreach (var record in transaction.State.Backups.Where(item => item.Key.Split('/').Contains(component)))
            {
                transaction.Remove(Tables.Backups, record);
            }
        }
    }
}

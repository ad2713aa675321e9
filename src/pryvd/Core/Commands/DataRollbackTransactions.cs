using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;
using Component = Pryvd.Model.Components.Component;

namespace Pryvd.Commands;

/// <summary>
/// Applies the changes that commands make to <see cref="RollbackData"/>. The rules are in <see cref="DataRollbacks"/>.
/// </summary>
internal static class DataRollbackTransactions
{
    /// <summary>
    /// Records that the instance's data was copied before an update, which allows the new component version to start. Returns an
    /// error message, or null on success.
    /// </summary>
    public static string? RecordCopy(StateTransaction transaction, Decision decision, Component component, Assignment old)
    {
        if (!DataRollbacks.AwaitsCopy(component, old) || old.Standby?.Value != decision.NodeId || decision.CopyMomentMs <= 0)
        {
            return $"{old.Instance} is not waiting for a pre-update copy on that node";
        }

        var copy = new PreUpdateCopy(
            old.Standby!.Value,
            decision.CopyMomentMs,
            old.Rollback.DataVersion,
            old.SpecVersion,
            old.RunVersion
        );

        // Reset the update deadline, so that the time spent copying the data does not count against the new version.
        transaction.Change(
            old,
            old with
            {
                Rollback = new RollbackData(0, copy, 0),
                VersionAssignedMs = transaction.TimeMs,
            },
            "instance.copy_kept"
        );
        return null;
    }

    /// <summary>Records the copy that the instance's node has taken before the first process of an update.</summary>
    public static void RecordPoint(StateTransaction transaction, InstanceId instance, RestorePointRecord point)
    {
        var running = transaction.State.Running;
        var old = running.Assignments.Find(instance)!;
        if (
            old.Rollback.BlocksStart
            || old.Rollback.Copy?.SnapshotTimeMs == point.TimeMs
            || running.Versions.Find(instance.Component, point.Version) is not { } version
        )
        {
            return;
        }

        var copy = new PreUpdateCopy(new NodeId(point.NodeId), point.TimeMs, point.Version, point.Version + 1, old.RunVersion);
        Put(transaction, old, old with { Rollback = new RollbackData(0, copy, 0) }, "instance.copy_kept");
        transaction.Put(Tables.ComponentVersions, version with { EndedMs = point.TimeMs });
    }

    /// <summary>
    /// Records that the instance's data was rolled back. Deliberately does not mark the assignment as changed, because the job
    /// step's other decisions would then be rejected as outdated.
    /// </summary>
    public static string? RecordReturn(StateTransaction transaction, Component component, Assignment old)
    {
        if (old.Wanted)
        {
            return $"{old.Instance} is not stopped";
        }

        var dataVersion = old.Rollback.Copy?.DataVersion ?? old.Rollback.ReturnTo;
        var copy = old.Rollback.Copy is { } used ? used with { ReturnedMs = transaction.TimeMs } : null;
        var next = old with { Rollback = Settled(transaction, component, old, new RollbackData(dataVersion, copy, 0)) };
        Put(transaction, old, next, "instance.data_returned");
        return null;
    }

    /// <summary>
    /// Updates what a rollback of the instance's data would restore, after a job has moved the instance. Only a failover changes
    /// this; it is recognized by the standby copy's time in the decision.
    /// </summary>
    public static RollbackData AfterMove(StateTransaction transaction, Decision decision, Component component, Assignment old) =>
        decision.CopyMomentMs == 0
            ? old.Rollback
            : Settled(transaction, component, old, DataRollbacks.AfterFailover(component, old.Rollback, decision.CopyMomentMs));

    /// <summary>
    /// Schedules a data restore for each instance whose data was written by a version newer than the rollback target. Data left
    /// behind by removed instances is included.
    /// </summary>
    /// <param name="isAutomatic">
    /// True if the leader decided on the rollback automatically, false if an operator requested it.
    /// </param>
    /// <returns>The time of the oldest snapshot that the rollback will restore, or null if there is none.</returns>
    public static long? RequireReturn(StateTransaction transaction, ComponentVersion target, bool isAutomatic)
    {
        var state = transaction.State;
        var snapshotTimes = new List<long?>();
        foreach (var assignment in state.Running.Assignments.ForComponent(target.Component).Where(item => item.HomeMade).ToList())
        {
            var data = Marked(assignment.Rollback, DataRollbacks.DataVersionOf(assignment), assignment.History.ReplacedMs);
            if (data != assignment.Rollback)
            {
                Put(transaction, assignment, assignment with { Rollback = data }, "instance.data_rollback");
                snapshotTimes.Add(data.Copy?.SnapshotTimeMs);
            }
        }

        foreach (var home in state.Running.OrphanedHomes.Values.Where(item => item.Instance.Component == target.Component))
        {
            var data = Marked(home.Rollback, home.Rollback.DataVersion, home.History.ReplacedMs);
            if (data != home.Rollback)
            {
                transaction.Put(Tables.OrphanedHomes, home with { Rollback = data });
            }
        }

        return snapshotTimes.Min();

        RollbackData Marked(RollbackData data, long dataVersion, long replacedMs)
        {
            // If both versions run the same program, the update failed only because of its health checks. An automatic rollback
            // then need not restore the data.
            var isSameProgram = isAutomatic && DataRollbacks.RunsSame(state, dataVersion, target.Spec);
            if (isSameProgram || !DataRollbacks.IsNewerThan(state, target, dataVersion, data.Copy))
            {
                return data;
            }

            // Check whether the snapshot taken before the update can be restored. A snapshot that was already restored once is
            // unusable, because it belongs to an earlier update. For an automatic rollback, a snapshot is also unusable if an
            // operator has since replaced the data, or if it is too new.
            var isUsable =
                data.Copy is { ReturnedMs: 0 } copy && !(isAutomatic && (replacedMs > copy.SnapshotTimeMs || IsTooNew(copy)));
            return data with { ReturnTo = target.Version, Copy = isUsable ? data.Copy : null };
        }

        bool IsTooNew(PreUpdateCopy copy) =>
            state.Cluster!.ClusterVersion >= FeatureVersions.ApprovedVersions && DataRollbacks.IsTooNew(state, target, copy);
    }

    /// <summary>
    /// Lets instances start on their current data, after an operator has rolled back the component without restoring its data.
    /// </summary>
    public static void WaiveReturn(StateTransaction transaction, Component component)
    {
        foreach (
            var assignment in transaction
                .State.Running.Assignments.ForComponent(component.Name)
                .Where(item => item.Rollback.BlocksStart)
                .ToList()
        )
        {
            // Let the instance start only if it already has the current version. Any other instance must be updated first.
            var dataVersion = assignment.SpecVersion == component.Version ? 0 : assignment.Rollback.DataVersion;
            var data = assignment.Rollback with { DataVersion = dataVersion, ReturnTo = 0 };
            transaction.Change(assignment, assignment with { Rollback = data }, "instance.data_rollback");
        }
    }

    /// <summary>
    /// Decides whether an instance may start with its existing data. This is normally checked during an update, but this instance
    /// already has the current version and will not be updated again.
    /// </summary>
    private static RollbackData Settled(
        StateTransaction transaction,
        Component component,
        Assignment assignment,
        RollbackData data
    ) =>
        data is { DataVersion: > 0, ReturnTo: 0 } && assignment.SpecVersion == component.Version
            ? DataRollbacks.AfterUpdate(transaction.State, component, assignment with { Rollback = data })
            : data;

    private static void Put(StateTransaction transaction, Assignment old, Assignment next, string eventKind)
    {
        transaction.Put(next);
        transaction.Emit(
            eventKind,
            InstanceTransactionExtensions.Subject(old.Instance),
            transaction.Show(old),
            transaction.Show(next)
        );
    }
}

using Pryv.Internal.V1;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;
using Component = Pryvd.Model.Components.Component;

namespace Pryvd.Commands;

/// <summary>The changes to <see cref="RollbackData"/> that commands make. The rules are in <see cref="DataRollbacks"/>.</summary>
internal static class DataRollbackDrafts
{
    /// <summary>Records the pre-update copy, so that the new version may start. Returns the error, or null.</summary>
    public static string? RecordCopy(StateTransaction draft, Decision decision, Component component, Assignment old)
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

        // The deadline of the update starts again, so the copy takes no time from the new version.
        draft.Change(
            old,
            old with
            {
                Rollback = new RollbackData(0, copy, 0),
                VersionAssignedMs = draft.TimeMs,
            },
            "instance.copy_kept"
        );
        return null;
    }

    /// <summary>
    /// Records that the data was replaced for a rollback. The assignment keeps its index, because other decisions of the same
    /// job step refer to it.
    /// </summary>
    public static string? RecordReturn(StateTransaction draft, Component component, Assignment old)
    {
        if (old.Wanted)
        {
            return $"{old.Instance} is not stopped";
        }

        var dataVersion = old.Rollback.Copy?.DataVersion ?? old.Rollback.ReturnTo;
        var copy = old.Rollback.Copy is { } used ? used with { ReturnedMs = draft.TimeMs } : null;
        var next = old with { Rollback = Settled(draft, component, old, new RollbackData(dataVersion, copy, 0)) };
        Put(draft, old, next, "instance.data_returned");
        return null;
    }

    /// <summary>The record of an instance that a job moves. Only a failover names the time of the data that it continues with.</summary>
    public static RollbackData AfterMove(StateTransaction draft, Decision decision, Component component, Assignment old) =>
        decision.CopyMomentMs == 0
            ? old.Rollback
            : Settled(draft, component, old, DataRollbacks.AfterFailover(component, old.Rollback, decision.CopyMomentMs));

    /// <summary>Marks every instance and left home whose data is newer than the version that comes back.</summary>
    /// <param name="isAutomatic">Whether the planner decided on the rollback.</param>
    /// <returns>The time of the oldest copy that will come back; null if there is none.</returns>
    public static long? RequireReturn(StateTransaction draft, ComponentVersion target, bool isAutomatic)
    {
        var state = draft.State;
        var moments = new List<long?>();
        foreach (var assignment in state.Running.Assignments.ForComponent(target.Component).Where(item => item.HomeMade).ToList())
        {
            var data = Marked(assignment.Rollback, DataRollbacks.DataVersionOf(assignment), assignment.History.ReplacedMs);
            if (data != assignment.Rollback)
            {
                Put(draft, assignment, assignment with { Rollback = data }, "instance.data_rollback");
                moments.Add(data.Copy?.MomentMs);
            }
        }

        foreach (var home in state.Running.OrphanedHomes.Values.Where(item => item.Instance.Component == target.Component))
        {
            var data = Marked(home.Rollback, home.Rollback.DataVersion, home.History.ReplacedMs);
            if (data != home.Rollback)
            {
                draft.Put(Tables.OrphanedHomes, home with { Rollback = data });
            }
        }

        return moments.Min();

        RollbackData Marked(RollbackData data, long dataVersion, long replacedMs)
        {
            // If only the checks have failed, the program that wrote the data keeps running.
            var isSameProgram = isAutomatic && DataRollbacks.RunsSame(state, dataVersion, target.Spec);
            if (isSameProgram || !DataRollbacks.IsNewerThan(state, target, dataVersion, data.Copy))
            {
                return data;
            }

            // A copy that has come back once is from before an earlier update. Data that a person has replaced since the copy
            // is not overwritten automatically.
            var isUsable = data.Copy is { ReturnedMs: 0 } copy && !(isAutomatic && replacedMs > copy.MomentMs);
            return data with { ReturnTo = target.Version, Copy = isUsable ? data.Copy : null };
        }
    }

    /// <summary>A person has rolled back without the data, so the instances start on the data that they have.</summary>
    public static void WaiveReturn(StateTransaction draft, Component component)
    {
        foreach (
            var assignment in draft
                .State.Running.Assignments.ForComponent(component.Name)
                .Where(item => item.Rollback.BlocksStart)
                .ToList()
        )
        {
            // An instance with an older version must still be updated before it starts.
            var dataVersion = assignment.SpecVersion == component.Version ? 0 : assignment.Rollback.DataVersion;
            var data = assignment.Rollback with { DataVersion = dataVersion, ReturnTo = 0 };
            draft.Change(assignment, assignment with { Rollback = data }, "instance.data_rollback");
        }
    }

    /// <summary>If the instance has the present version, no update follows that would decide whether it may start.</summary>
    private static RollbackData Settled(StateTransaction draft, Component component, Assignment assignment, RollbackData data) =>
        data is { DataVersion: > 0, ReturnTo: 0 } && assignment.SpecVersion == component.Version
            ? DataRollbacks.AfterUpdate(draft.State, component, assignment with { Rollback = data })
            : data;

    private static void Put(StateTransaction draft, Assignment old, Assignment next, string eventKind)
    {
        draft.Put(next);
        draft.Emit(eventKind, InstanceTransactionExtensions.Subject(old.Instance), draft.Show(old), draft.Show(next));
    }
}

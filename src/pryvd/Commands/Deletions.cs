using Pryv.Internal.V1;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;
using Component = Pryvd.Model.Components.Component;

namespace Pryvd.Commands;

/// <summary>
/// Manages deleted components. Until they expire, their versions stay in the state and their data stays on the nodes, so that a
/// rollback can restore both. The purge entry is the only cut-off: when a node learns of it, the node deletes all data created
/// before that entry (<see cref="ComponentTables.EmptyFrom"/>).
/// </summary>
internal static class Deletions
{
    /// <summary>While any deleted component is waiting to expire, a command is written at least this often.</summary>
    public const long PaceMs = MsOfHour;

    private const long MsOfHour = 3_600_000;

    /// <summary>Twice the write interval, to allow for a leader change.</summary>
    private const long LongestPauseMs = 2 * PaceMs;

    public static LeftData Of(DeleteComponent command) => ComponentWords.TryParse<LeftData>(command.Data, out var data) ? data : LeftData.Stays;

    /// <summary>Removes a component that is being deleted, together with its last assignment.</summary>
    public static void RemoveIfEmpty(Draft draft, Component component)
    {
        if (!component.Deleting || draft.State.Running.Assignments.Of(component.Name).Any())
        {
            return;
        }

        var deleted = new DeletedComponent(component.Name, component.Version, draft.Index);
        var isKept = draft.State.Cluster is { ClusterVersion: >= CommandVersions.Fourth };
        draft.Remove(component, !isKept ? deleted : deleted with
        {
            Stopped = component.Stopped,
            EndsMs = component.LeftData == LeftData.Expires ? draft.TimeMs + (draft.State.Settings.DeletedHours * MsOfHour) : 0,
            EmptyFrom = component.EmptyFrom,
        });
        draft.Emit("component.removed", ComponentCommands.Subject(component.Name), ComponentRow.Show(component), "");
        if (!isKept)
        {
            draft.RemoveVersions(component.Name);
        }
        else if (component.LeftData == LeftData.Purged)
        {
            Purge(draft, draft.State.Running.Deleted[component.Name]);
        }

        if (draft.State.Running.Deleted.Count > Limits.DeletedComponents)
        {
            var oldest = draft.State.Running.Deleted.Values.MinBy(item => item.Deleted)!;
            draft.Remove(Tables.DeletedComponents, oldest);
            draft.RemoveVersions(oldest.Name);
        }
    }

    /// <summary>
    /// Only time during which the cluster runs counts towards expiry. An unusually long gap between two commands means that the
    /// cluster was off or its clocks jumped, so all expiry times are postponed by that gap. Neither downtime nor a wrong time
    /// server can cause data to be deleted.
    /// </summary>
    /// <param name="draft">The transaction of the first command after the gap.</param>
    /// <param name="passedMs">Time since the previous command.</param>
    public static void Pass(Draft draft, long passedMs)
    {
        if (passedMs > LongestPauseMs)
        {
            MoveEnds(draft, passedMs);
        }
    }

    /// <summary>
    /// Shifts all expiry times when the clock jumps in either direction, so that the remaining time stays the same.
    /// </summary>
    public static void MoveEnds(Draft draft, long byMs) => ChangeEnds(draft, endsMs => Math.Max(1, endsMs + byMs));

    /// <summary>
    /// Cancels all expiries. A recovered or restored state may not know that a deleted component was brought back, so its data
    /// must not be deleted automatically.
    /// </summary>
    public static void Stay(Draft draft) => ChangeEnds(draft, _ => 0);

    private static void ChangeEnds(Draft draft, Func<long, long> change)
    {
        if (draft.State.Cluster is { ClusterVersion: >= CommandVersions.Fourth })
        {
            draft.State.Running.Deleted.Values.Where(item => item.EndsMs > 0).ToList().ForEach(item => draft.Put(Tables.DeletedComponents, item with { EndsMs = change(item.EndsMs) }));
        }
    }

    /// <summary>Purges what remains of a component that is already deleted.</summary>
    /// <returns>Null if the command is not a purge, or no such deleted component exists.</returns>
    public static CommandReply? Purge(Draft draft, DeleteComponent command)
    {
        if (Of(command) != LeftData.Purged || draft.State.Running.Deleted.GetValueOrDefault(command.Name) is not { } deleted)
        {
            return null;
        }

        if (command.HasIfVersion && command.IfVersion != deleted.Version)
        {
            return ComponentCommands.WrongVersion(deleted.Name, deleted.Version, command.IfVersion);
        }

        if (deleted.LeftData != LeftData.Purged)
        {
            Purge(draft, deleted);
        }

        return Reply.Ok([deleted.Version]);
    }

    private static void Purge(Draft draft, DeletedComponent deleted)
    {
        draft.Put(Tables.DeletedComponents, deleted with { EndsMs = 0, EmptyFrom = draft.Index.Value });
        draft.RemoveVersions(deleted.Name);
        draft.State.Running.LeftHomes.Values.Where(home => home.Instance.Component == deleted.Name).ToList().ForEach(home => draft.Remove(Tables.LeftHomes, home));
        draft.Emit("component.purged", ComponentCommands.Subject(deleted.Name), "", "");
    }
}

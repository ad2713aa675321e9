using System.Globalization;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>Records the statuses that nodes report, and the grace periods of their planned stops.</summary>
internal static class StatusCommands
{
    /// <summary>
    /// A node may report only on its current assignments. A status for another generation or another node's instance is rejected
    /// by its position in the command.
    /// </summary>
    public static CommandReply Apply(Draft draft, RecordStatuses command)
    {
        var count = command.Nodes.Sum(node => (long)node.Statuses.Count);
        if (count is 0 or > Limits.StatusesInCommand)
        {
            return Reply.Invalid($"a command records from 1 to {Limits.StatusesInCommand} statuses, not {count}");
        }

        var reply = Reply.Ok();
        var position = 0;
        foreach (var (node, record) in command.Nodes.SelectMany(said => said.Statuses.Select(record => (new NodeId(said.NodeId), record))))
        {
            if (Record(draft, node, record) is { } refusal)
            {
                reply.Refused.Add(new Refusal { Position = position, Reason = refusal });
            }

            position++;
        }

        return reply;
    }

    public static CommandReply Apply(Draft draft, SetGrace command)
    {
        if (draft.FindLiving(command.NodeId, out var node) is { } refusal)
        {
            return refusal;
        }

        if (command.GraceMs is < 0 or > Limits.MaxGraceMs)
        {
            return Reply.Invalid($"a grace of {command.GraceMs} ms is not possible; it is from 0 to {Limits.MaxGraceMs} ms");
        }

        var before = draft.State.Running.Graces.GetValueOrDefault(node.Id);
        if (before == command.GraceMs)
        {
            return Reply.Ok();
        }

        if (command.GraceMs == 0)
        {
            draft.RemoveGrace(node.Id);
        }
        else
        {
            draft.Put(Tables.Graces, KeyValuePair.Create(node.Id, command.GraceMs));
        }

        draft.Emit("node.grace", NodeDrafts.Subject(node.Name), Text(before), Text(command.GraceMs));
        return Reply.Ok();
    }

    private static string? Record(Draft draft, NodeId node, StatusRecord record)
    {
        var instance = InstanceId.Of(record.Component, record.Ordinal);
        if (draft.State.Running.Assignments.Find(instance) is not { } assignment || assignment.Node != node || assignment.Generation != record.Generation)
        {
            return $"{Clip.To(record.Component, Names.MaxName)}/{instance.Suffix} is not held by that node in generation {record.Generation}";
        }

        if (!ComponentWords.TryParse<InstanceState>(record.State, out var state))
        {
            return $"'{Clip.To(record.State, 32)}' is no state of an instance; it is {string.Join(", ", ComponentWords.All<InstanceState>())}";
        }

        if (record.HomeMade && !assignment.HomeMade)
        {
            draft.Change(assignment, assignment with { HomeMade = true }, "instance.home_made");
        }

        if (assignment.HomeFrom > 0 && state == InstanceState.Healthy)
        {
            // The instance is healthy again, so it has been decided which data it continues with.
            draft.Put(draft.State.Running.Assignments.Find(instance)! with { HomeFrom = 0 });
        }

        Put(draft, assignment, record, state);
        NoteRelease(draft, instance);
        return null;
    }

    /// <summary>
    /// Once an instance is healthy in a version, its release hook has run. Other instances need not run the hook, nor does this
    /// one after a restart.
    /// </summary>
    private static void NoteRelease(Draft draft, InstanceId instance)
    {
        if (draft.State.Running.Assignments.Find(instance) is { Release: > 0 } held && draft.State.Running.IsWell(held))
        {
            draft.Change(held, held with { Release = 0 }, "instance.released");

            // A version that was rolled back to in the meantime needs no hook, and must not appear to need one.
            if (draft.State.Running.Components[instance.Component] is { IsToRelease: true } component)
            {
                draft.Put(component with { Released = held.RunVersion, Changed = draft.Index });
            }
        }
    }

    private static void Put(Draft draft, Assignment assignment, StatusRecord record, InstanceState state)
    {
        var old = draft.State.Running.StatusOf(assignment);
        var status = new InstanceStatus(
            assignment.Instance,
            assignment.Node,
            assignment.Generation,
            record.SpecVersion,
            record.Restart,
            state,
            Clip.To(record.Detail, Limits.ReasonCharacters),
            old is not null && IsOfOneRun(draft, old, record, state) ? old.SinceMs : draft.TimeMs,
            draft.Index)
        {
            ReportedNote = ComponentWords.TryParse<StatusNote>(record.Note, out var note) ? note : StatusNote.None,
        };
        if (old is not null && status with { Changed = old.Changed } == old)
        {
            return;
        }

        draft.Put(Tables.InstanceStatuses, status);
        draft.Emit("instance.status", InstanceDrafts.Subject(status.Instance), old is null ? "" : InstanceStatusRow.Show(old), InstanceStatusRow.Show(status));
    }

    /// <summary>A new version or restart resets the status timestamp, even if no other state was reported in between.</summary>
    private static bool IsOfOneRun(Draft draft, InstanceStatus old, StatusRecord record, InstanceState state) => old.State == state
        && (draft.State.Cluster!.ClusterVersion < CommandVersions.Second || (old.SpecVersion, old.Restart) == (record.SpecVersion, record.Restart));

    private static string Text(long value) => value == 0 ? "" : value.ToString(CultureInfo.InvariantCulture);
}

using Pryvd.Model.Components;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>Helpers that change instances, shared by several commands.</summary>
internal static class InstanceTransactionExtensions
{
    public static string Subject(InstanceId instance) => $"instance/{instance}";

    /// <summary>Stores a changed assignment of an instance to a node, and emits an event.</summary>
    public static Assignment Change(this StateTransaction transaction, Assignment? old, Assignment item, string kind)
    {
        var next = item with { Changed = transaction.Index };
        transaction.Put(next);
        if (kind is not ("instance.started" or "instance.stopped") || !ScheduledRuns.IsRoutine(transaction, next))
        {
            transaction.Emit(kind, Subject(next.Instance), old is null ? "" : transaction.Show(old), transaction.Show(next));
        }

        return next;
    }

    public static string Show(this StateTransaction transaction, Assignment item) =>
        AssignmentRow.Show(item, transaction.State.Nodes.Find(item.Node)?.Name ?? item.Node.Value);
}

using Google.Protobuf.Collections;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>
/// Handles a node that rejoins with an older copy of its disk (M14). If newer data may exist elsewhere, the instance does not
/// start on the older data: another copy takes over, or an operator decides. Instances with no newer copy continue with the data
/// they have.
/// </summary>
internal static class OldDisks
{
    /// <summary>The homes of a node are older than their standbys, but its log gives no reason for a new member.</summary>
    public static CommandReply Apply(StateTransaction transaction, RecordOldDisk command)
    {
        if (transaction.FindActive(command.NodeId, out var node) is { } refusal)
        {
            return refusal;
        }

        if (command.DiskMs <= 0)
        {
            return Reply.Invalid($"the time of the older disk of node {node.Name} is missing");
        }

        var next = node with { OldDisk = new OldDisk(command.DiskMs, transaction.TimeMs, transaction.Index) };
        DecideCommand.MarkOutOfSync(transaction, transaction.State.Running.Assignments.On(node.Id));
        MarkOutdatedHomes(transaction, next, command.Standbys);
        return Reply.Ok(transaction.Change(node, next, "node.old_disk"));
    }

    /// <param name="node">The node, with the disk that it rejoined with.</param>
    /// <param name="standbys">Snapshot times of the standbys of its instances, as far as the leader knows.</param>
    public static void MarkOutdatedHomes(StateTransaction transaction, Node node, MapField<string, long> standbys)
    {
        var state = transaction.State;
        foreach (
            var assignment in state
                .Running.Assignments.On(node.Id)
                .Where(assignment =>
                    assignment is { HomeMade: true, Spec.KeepsData: true, Role: not InstanceRole.Follower }
                    && HasNewer(state, assignment, node.OldDisk!, standbys)
                )
                .ToList()
        )
        {
            // The last reported status described the newer data.
            transaction.RemoveStatus(assignment.Instance);
            transaction.Change(
                assignment,
                assignment with
                {
                    Generation = transaction.Index.Value,
                    ArrivalGeneration = 0,
                    HomeFrom = transaction.Index.Value,
                    Reason = $"node {node.Name} came back with an older disk",
                },
                "instance.outdated"
            );
        }

        foreach (
            var orphaned in state
                .Running.OrphanedHomes.Values.Where(orphaned =>
                    orphaned.Node == node.Id && CopyPolicy.IsOutdated(state, orphaned, node.OldDisk!)
                )
                .ToList()
        )
        {
            transaction.Put(Tables.OrphanedHomes, orphaned with { From = transaction.Index.Value });
        }
    }

    private static bool HasNewer(ClusterState state, Assignment assignment, OldDisk disk, MapField<string, long> standbys) =>
        CopyPolicy.IsOutdated(
            state,
            assignment,
            disk,
            standbys.TryGetValue($"{assignment.Instance}", out var snapshotTimeMs) ? snapshotTimeMs : null
        );
}

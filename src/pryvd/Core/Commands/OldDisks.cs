using Google.Protobuf.Collections;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Rows;

namespace Pryvd.Commands;

/// <summary>
/// Handles a node whose disk was restored to an older state. If another node may have newer data for an instance, the instance
/// does not start with the old data. Instead, it fails over to a replica or a standby copy, or waits for an operator's decision.
/// All other instances continue with their local data.
/// </summary>
internal static class OldDisks
{
    /// <summary>
    /// Records that a node's disk was restored from an old image, so its instance data is older than the standby copies on other
    /// nodes. Used when the node stays a Raft member and does not have to rejoin.
    /// </summary>
    public static CommandReply Apply(StateTransaction transaction, RecordOldDisk command)
    {
        if (transaction.FindActive(command.NodeId, out var node) is { } rejection)
        {
            return rejection;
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

    /// <summary>Marks the node's data folders as outdated if newer data may exist on another node.</summary>
    /// <param name="node">The node whose disk was restored from an old image.</param>
    /// <param name="standbys">For each instance, the time at which its standby copy was taken, as known to the leader.</param>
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
            // Discard the last reported status, because it describes the data from before the disk was restored.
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

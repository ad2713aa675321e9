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
    public static CommandReply Apply(Draft draft, RecordOldDisk command)
    {
        if (draft.FindLiving(command.NodeId, out var node) is { } refusal)
        {
            return refusal;
        }

        if (command.DiskMs <= 0)
        {
            return Reply.Invalid($"the time of the older disk of node {node.Name} is missing");
        }

        var next = node with { OldDisk = new OldDisk(command.DiskMs, draft.TimeMs, draft.Index) };
        DecideCommand.Unsync(draft, draft.State.Running.Assignments.On(node.Id));
        Settle(draft, next, command.Standbys);
        return Reply.Ok(draft.Change(node, next, "node.old_disk"));
    }

    /// <param name="node">The node, with the disk that it rejoined with.</param>
    /// <param name="standbys">Snapshot times of the standbys of its instances, as far as the leader knows.</param>
    public static void Settle(Draft draft, Node node, MapField<string, long> standbys)
    {
        var state = draft.State;
        foreach (var held in state.Running.Assignments.On(node.Id).Where(held => held is { HomeMade: true, Spec.KeepsData: true, Role: not InstanceRole.Follower } && HasNewer(state, held, node.OldDisk!, standbys)).ToList())
        {
            // The last reported status described the newer data.
            draft.RemoveStatus(held.Instance);
            draft.Change(held, held with { Generation = draft.Index.Value, ArrivalGeneration = 0, HomeFrom = draft.Index.Value, Reason = $"node {node.Name} came back with an older disk" }, "instance.outdated");
        }

        foreach (var left in state.Running.LeftHomes.Values.Where(left => left.Node == node.Id && CopyPolicy.IsOutdated(state, left, node.OldDisk!)).ToList())
        {
            draft.Put(Tables.LeftHomes, left with { From = draft.Index.Value });
        }
    }

    private static bool HasNewer(ClusterState state, Assignment held, OldDisk disk, MapField<string, long> standbys) =>
        CopyPolicy.IsOutdated(state, held, disk, standbys.TryGetValue($"{held.Instance}", out var momentMs) ? momentMs : null);
}

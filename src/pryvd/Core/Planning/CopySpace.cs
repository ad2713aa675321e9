using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Planning;

/// <summary>
/// Checks in advance whether a node has the bytes and inodes for a mirrored instance's data. A node that reports no space is
/// assumed to have enough. Other kinds of copy check their space on the receiving node.
/// </summary>
internal sealed class CopySpace(PlanInput input)
{
    /// <summary>The receiver refuses changes at one reserve. Both margins include some room for its journal.</summary>
    private const double MinReserves = 1.25;

    /// <summary>A large copy counts as growth, and so is refused at two and a half reserves if it has neighbours.</summary>
    private const double MinReservesAfterGrowth = 2.75;

    /// <summary>The space that the copies in progress will still take.</summary>
    private Dictionary<NodeId, DataSize> Promised =>
        field ??= input
            .Running.Assignments.All.Where(assignment =>
                assignment.Standby is not null
                && !assignment.History.Sync.InSync
                && input.StandbyOf(assignment) is not { IsComplete: true }
            )
            .GroupBy(assignment => assignment.Standby!.Value)
            .ToDictionary(
                node => node.Key,
                node => node.Aggregate(default(DataSize), (sum, assignment) => sum + LackedBy(node.Key, assignment))
            );

    /// <summary>Whether the instance's node is about to measure the data.</summary>
    public bool AwaitsSize(Assignment assignment) =>
        SpaceOf(assignment.Node) is not null && DataOn(assignment.Node, assignment)?.Size is null;

    /// <summary>Returns roughly how much of the data a standby on the node would have to receive.</summary>
    public DataSize LackedBy(NodeId node, Assignment assignment)
    {
        var stored = DataOn(node, assignment);
        var hadAll = node == assignment.History.PreviousStandby || node == CopyPolicy.FindFormerHome(input.State, assignment)?.Id;
        if (hadAll && (stored is { Size: null } || SpaceOf(node) is null))
        {
            return default;
        }

        return DataSize.Max(default, SizeOf(assignment) - (stored?.Size ?? default));
    }

    /// <summary>Returns why a new standby does not fit on the node, or null.</summary>
    public string? FindShortageForStandby(NodeId node, Assignment assignment)
    {
        // Data that has outgrown one node would otherwise fill each of the others in turn.
        var hasOutgrown =
            assignment.Standby is { } current
            && input.StandbyOf(assignment) is { IsFull: true }
            && DataOn(current, assignment) is { HasGrown: true };
        return hasOutgrown
            ? FindShortage(node, assignment, LackedBy(node, assignment) + SizeOf(assignment), " to let the growing data double")
            : FindShortage(node, assignment, LackedBy(node, assignment));
    }

    /// <summary>Returns why a move does not fit on the node, or null. Only a swap of roles needs no second copy.</summary>
    public string? FindShortageForMove(NodeId node, Assignment assignment) =>
        AwaitsSize(assignment) || (node == assignment.Standby && assignment.History.Sync.InSync)
            ? null
            : FindShortage(node, assignment, SizeOf(assignment));

    /// <summary>Counts a standby that this plan has chosen.</summary>
    public void Promise(NodeId node, Assignment assignment) =>
        Promised[node] = Promised.GetValueOrDefault(node) + LackedBy(node, assignment);

    private string? FindShortage(NodeId node, Assignment assignment, DataSize needed, string purpose = "")
    {
        if (!Standbys.WantsMirror(assignment.Spec) || SpaceOf(node) is not { } space)
        {
            return null;
        }

        var disk = space.DiskOf(assignment.Instance);
        var (free, reserve) = (DataSize.FreeOn(disk) - Promised.GetValueOrDefault(node), DataSize.ReserveOf(disk));
        var room = free - (MinReserves * reserve);
        if (space.Data.Keys.Any(other => other != assignment.Instance))
        {
            room = DataSize.Max(DataSize.Min(room, reserve), free - (MinReservesAfterGrowth * reserve));
        }

        if (needed.FitsIn(room))
        {
            return null;
        }

        return needed.Bytes > room.Bytes
            ? $"{input.NameOf(node)} has room for {Quantities.FormatApproximateSize(Math.Max(0, room.Bytes))}, "
                + $"and needs {Quantities.FormatApproximateSize(needed.Bytes)}{purpose}"
            : $"{input.NameOf(node)} has inodes for {Math.Max(0, room.Inodes)} files, and needs {needed.Inodes}{purpose}";
    }

    /// <summary>Until the data has been measured, everything on its disk is the upper bound.</summary>
    public DataSize SizeOf(Assignment assignment)
    {
        if (!Standbys.WantsMirror(assignment.Spec) || SpaceOf(assignment.Node) is not { } space)
        {
            return default;
        }

        return DataOn(assignment.Node, assignment)?.Size ?? DataSize.UsedOn(space.DiskOf(assignment.Instance));
    }

    private NodeSpace? SpaceOf(NodeId node) => input.View.Find(node)?.Space;

    private StoredData? DataOn(NodeId node, Assignment assignment) => SpaceOf(node)?.Data.GetValueOrDefault(assignment.Instance);
}

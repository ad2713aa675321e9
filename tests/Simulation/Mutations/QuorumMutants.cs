namespace Simulation.Mutations;

/// <summary>Bugs with which planned work or a slow link costs the quorum.</summary>
public static class QuorumMutants
{
    public static readonly IReadOnlyList<Mutant> All =
    [
        new(
            "a node in maintenance keeps its vote",
            "pryvd/Core/Health/QuorumNode.cs",
            "NodeState.Maintenance => !isOnlyVoter,",
            "NodeState.Maintenance => false,"
        ),
        new(
            "the quorum counts on a node that may be switched off",
            "pryvd/Core/Health/QuorumNode.cs",
            "DesiredState(node) is NodeState.Maintenance or NodeState.Decommissioning;",
            "DesiredState(node) is NodeState.Decommissioning;"
        ),
        new(
            "heartbeats wait behind entries",
            "Pryv.Consensus/Core/Message.cs",
            "this is Append or SnapshotChunk;",
            "this is SnapshotChunk;"
        ),
    ];
}

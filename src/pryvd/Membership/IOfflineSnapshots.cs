namespace Pryvd.Membership;

/// <summary>Work on snapshots while no daemon runs. Both calls throw <see cref="OfflineSnapshotException"/>.</summary>
public interface IOfflineSnapshots
{
    /// <summary>Reads a snapshot to its end and checks it.</summary>
    Task<SnapshotFacts> Inspect(string file, CancellationToken stop);

    /// <summary>Makes a snapshot the state of a new epoch, in an empty data folder.</summary>
    Task<RestoredState> Restore(RestoreRequest request, CancellationToken stop);
}

/// <summary>What to restore, where, and under which name.</summary>
/// <param name="File">The snapshot.</param>
/// <param name="DataDir">An empty folder, or one that does not exist yet.</param>
/// <param name="IdentityDir">Where the node's identity goes; null for a folder in <paramref name="DataDir"/>.</param>
/// <param name="RecoveryKey">Text of the recovery key that init wrote; opens the authority's keys.</param>
/// <param name="Node">Name of the node that continues; null for this machine's name.</param>
/// <param name="Address">Where its peers reach it, HOST:PORT; null to find it out.</param>
public sealed record RestoreRequest(string File, string DataDir, string? IdentityDir, string RecoveryKey, string? Node, string? Address)
{
    /// <summary>Without the key, so that it reaches no log.</summary>
    public override string ToString() => $"{File} to {DataDir}";
}

/// <summary>The result of a restore.</summary>
/// <param name="Cluster">Name of the cluster.</param>
/// <param name="Node">Name of the node that continues.</param>
/// <param name="Epoch">The epoch that begins here.</param>
/// <param name="Index">The index from which it continues.</param>
/// <param name="LostNodes">Nodes that have to join again.</param>
public sealed record RestoredState(string Cluster, string Node, long Epoch, long Index, IReadOnlyList<string> LostNodes);

/// <summary>The checked header of a snapshot.</summary>
/// <param name="Format">Version of the file's format.</param>
/// <param name="Cluster">Name of its cluster.</param>
/// <param name="ClusterId">Id of its cluster.</param>
/// <param name="Epoch">Epoch in which it was taken.</param>
/// <param name="Term">Term of the last entry that it holds.</param>
/// <param name="Index">Index of that entry.</param>
/// <param name="ClusterVersion">The lowest version of daemon that understands it.</param>
/// <param name="Digest">Hash of the rows, as raft digest prints it.</param>
/// <param name="Bytes">Size of the file.</param>
/// <param name="Nodes">Number of nodes in it.</param>
/// <param name="Vars">Number of variables in it.</param>
public sealed record SnapshotFacts(
    int Format, string Cluster, string ClusterId, long Epoch, long Term, long Index, uint ClusterVersion, string Digest, long Bytes, int Nodes, int Vars);

/// <summary>A snapshot that cannot be read or restored; the message says what happened, why and what to do.</summary>
public sealed class OfflineSnapshotException(string message, Exception? cause = null) : Exception(message, cause);

using Pryv.Consensus;
using Pryvd.Model;

namespace Pryvd.Sessions;

/// <summary>This node cannot continue as the same cluster member. The message says why and what to do.</summary>
public sealed class SessionException(string message) : Exception(message)
{
    /// <summary>If this machine is a clone of another node, that node's address.</summary>
    public string? RunsAt { get; init; }

    /// <summary>Whether the error can go away without a change on this machine, as when other nodes are upgraded.</summary>
    public bool IsTemporary { get; init; }

    /// <summary>
    /// When the instance data on this disk was last used. Set only if the error is that the disk was restored from an older
    /// image. The node can then recover by fetching the cluster state from other nodes.
    /// </summary>
    public long? DiskMs { get; init; }

    /// <summary>The epoch of this node's log, if the error is that the cluster was recovered without that log.</summary>
    public Epoch? EndedEpoch { get; init; }

    /// <summary>
    /// Whether the node gives up the log of <see cref="EndedEpoch"/> by itself. Only a sole voter does. Several voters may still
    /// be a working majority with newer writes, so an operator decides for them.
    /// </summary>
    public bool IsSuperseded { get; init; }

    /// <summary>Creates the error for a disk that was restored from an older image.</summary>
    /// <param name="folder">The data directory on the disk.</param>
    /// <param name="state">The cluster state stored on the disk.</param>
    public static SessionException ForOutdatedDisk(DataFolder folder, ClusterState state) =>
        new(
            "This disk was restored from an old image, and recent data is missing. The node fetches the cluster state "
                + "from the other nodes. The data of its instances is as old as the disk."
        )
        {
            DiskMs = Math.Max(1, HomesLastUsedFile.Read(folder) ?? state.TimeMs),
        };
}

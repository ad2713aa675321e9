using Pryvd.Model;

namespace Pryvd.Sessions;

/// <summary>This node cannot continue as the same cluster member. The message says why and what to do.</summary>
public sealed class SessionException(string message) : Exception(message)
{
    /// <summary>The address of the original node, if this machine is a clone of it.</summary>
    public string? RunsAt { get; init; }

    /// <summary>Whether the error goes away once other nodes have been upgraded.</summary>
    public bool IsTemporary { get; init; }

    /// <summary>
    /// If the disk is an older copy, the time from which its homes date; otherwise null. The cluster state can be fetched from
    /// the other nodes.
    /// </summary>
    public long? DiskMs { get; init; }

    /// <summary>Creates the error for a disk that is an older copy.</summary>
    /// <param name="folder">The data directory on that disk.</param>
    /// <param name="state">The state stored on that disk.</param>
    public static SessionException ForOutdatedDisk(DataFolder folder, ClusterState state) =>
        new(
            "The disk is an older copy: it lacks data that this node had before. The node fetches the cluster state from the other nodes; the data of its instances is as old as the disk."
        )
        {
            DiskMs = Math.Max(1, HomesLastUsedFile.Read(folder) ?? state.TimeMs),
        };
}

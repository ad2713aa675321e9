namespace Pryvd.Sessions;

/// <summary>Paths within the data directory (/var/lib/pryvd, mode 0711).</summary>
public sealed record DataFolder(string Path, string IdentityPath)
{
    public string LogPath => System.IO.Path.Combine(Path, "log");

    /// <summary>
    /// Path of the file that marks this node as one without a Raft log; see <c>Observer.ObserverMarker</c>.
    /// </summary>
    public string ObserverPath => System.IO.Path.Combine(Path, "observer");

    /// <summary>Path of the marker file that is created once this node's removal from the cluster is confirmed.</summary>
    public string RemovedPath => System.IO.Path.Combine(Path, "removed");

    /// <summary>
    /// Path of the marker file that says that the cluster was recovered without this node's log. The node must rejoin, and starts
    /// nothing until then.
    /// </summary>
    public string SupersededPath => System.IO.Path.Combine(Path, "superseded");

    /// <summary>
    /// Path of the file that counts how often the node has started from this disk; see <c>StartCount</c>.
    /// </summary>
    public string StartsPath => System.IO.Path.Combine(Path, "starts");

    /// <summary>
    /// Path of the file that records when the instances' data folders were last used; see <c>HomesLastUsedFile</c>.
    /// </summary>
    public string HomesTimePath => System.IO.Path.Combine(Path, "homes", ".time");

    /// <summary>Path of the file that records when this member last knew of a leader; see <c>LastLeaderFile</c>.</summary>
    public string LastLeaderPath => System.IO.Path.Combine(Path, "last-leader");

    public string SnapshotsPath => System.IO.Path.Combine(Path, "snapshots");

    public string LocalPath => System.IO.Path.Combine(Path, "local.db");

    /// <summary>
    /// Path of the file with the peers' addresses, which lets the node find its peers after losing its state; see
    /// <c>Peers.PeerAddressFile</c>.
    /// </summary>
    public string PeersPath => System.IO.Path.Combine(IdentityPath, "peers.json");

    public static DataFolder Create(string path, string? identityPath) =>
        new(path, identityPath ?? System.IO.Path.Combine(path, "identity"));
}

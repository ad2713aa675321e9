namespace Pryvd.Sessions;

/// <summary>Paths within the data directory (/var/lib/pryvd, mode 0711).</summary>
public sealed record DataFolder(string Path, string IdentityPath)
{
    public string LogPath => System.IO.Path.Combine(Path, "log");

    /// <summary>Exists instead of the log if this node is an observer; see <see cref="Pulling.ObserverMarker"/>.</summary>
    public string ObserverPath => System.IO.Path.Combine(Path, "observer");

    /// <summary>Exists once this node knows for certain that it was removed from its cluster.</summary>
    public string RemovedPath => System.IO.Path.Combine(Path, "removed");

    /// <summary>How often the node has started from this disk; see <see cref="StartCount"/>.</summary>
    public string StartsPath => System.IO.Path.Combine(Path, "starts");

    /// <summary>See <see cref="HomesLastUsedFile"/>.</summary>
    public string HomesTimePath => System.IO.Path.Combine(Path, "homes", ".time");

    public string SnapshotsPath => System.IO.Path.Combine(Path, "snapshots");

    public string LocalPath => System.IO.Path.Combine(Path, "local.db");

    /// <summary>Addresses of peers, so that a node that lost everything else finds them; see <see cref="Peers.PeerAddressFile"/>.</summary>
    public string PeersPath => System.IO.Path.Combine(IdentityPath, "peers.json");

    public static DataFolder Create(string path, string? identityPath) =>
        new(path, identityPath ?? System.IO.Path.Combine(path, "identity"));
}

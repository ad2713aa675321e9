namespace Pryvd.Specs.Compose;

/// <summary>A summary of a local folder or file.</summary>
/// <param name="Files">The number of files and links.</param>
public sealed record LocalContent(int Files)
{
    public bool HasLinks { get; init; }

    /// <summary>The number of files that a deploy would delete in the cluster, if the folder was compared.</summary>
    internal int Deletions { get; init; }

    /// <summary>False if a compared folder needs no bundle.</summary>
    internal bool HasBundle { get; init; } = true;

    /// <summary>Whether a compared file keeps its deployed initial content, because the local one was fetched and not edited.</summary>
    internal bool KeepsSeed { get; init; }

    /// <summary>
    /// The reason why the file or folder cannot be sent to the nodes, such as "is larger than 2 GiB". Empty if it can be sent.
    /// </summary>
    public string Obstacle { get; init; } = "";

    /// <summary>The files whose names suggest a private key or passwords, as paths such as /tls/site.key.</summary>
    public IReadOnlyList<string> SecretFiles { get; init; } = [];

    /// <summary>A file that identifies the folder as a database server's data directory; empty if there is none.</summary>
    public string DatabaseFile { get; init; } = "";
}

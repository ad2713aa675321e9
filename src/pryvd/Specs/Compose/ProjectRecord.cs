namespace Pryvd.Specs.Compose;

/// <summary>
/// What the cluster remembers about an applied compose project. Compose finds data by the name of a volume or by a path, so the
/// record maps each of these to its folder in the home. Entries are never removed, because the data is not removed either.
/// </summary>
/// <param name="Machine">The host name of the machine from which the project was applied.</param>
/// <param name="Folder">The project's folder on that machine.</param>
/// <param name="Sources">The folders by source: <c>volume:NAME</c>, an absolute path, or a path in the project's folder.</param>
public sealed record ProjectRecord(string Machine, string Folder, IReadOnlyDictionary<string, RecordedFolder> Sources)
{
    public static readonly ProjectRecord None = new("", "", new Dictionary<string, RecordedFolder>());
}

/// <summary>The place of a volume or host path in the home.</summary>
/// <param name="Name">The path in the home.</param>
public sealed record RecordedFolder(string Name)
{
    /// <summary>Whether a service could ever write to it. Such a source stays data, even if it is later only read.</summary>
    public bool IsWritten { get; init; }

    public bool IsFile { get; init; }

    /// <summary>
    /// Whether the cluster's data is independent of the local files, as after a take-over. These are then ignored.
    /// </summary>
    public bool IsDetached { get; init; }

    /// <summary>The number of local files that were last copied into the folder.</summary>
    public int Files { get; init; }
}

/// <summary>A summary of a local folder or file.</summary>
/// <param name="Files">The number of files and links.</param>
public sealed record LocalContent(int Files)
{
    public bool HasLinks { get; init; }

    /// <summary>Why it cannot be sent to the nodes, such as "is larger than 2 GiB"; empty if it can.</summary>
    public string Obstacle { get; init; } = "";

    /// <summary>A file whose name suggests a private key or passwords; empty if there is none.</summary>
    public string SecretFile { get; init; } = "";

    /// <summary>A file that shows that a database server keeps its data here; empty if there is none.</summary>
    public string DatabaseFile { get; init; } = "";
}

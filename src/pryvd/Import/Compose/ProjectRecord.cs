using System.Text.Json;
using System.Text.Json.Serialization;

namespace Pryvd.Specs.Compose;

/// <summary>
/// The cluster's record of an applied compose project. It maps each volume name and host path to a subfolder of the instance's
/// data folder. Entries are never removed, because the data is never removed.
/// </summary>
/// <param name="Machine">The host name of the machine from which the project was applied.</param>
/// <param name="Folder">The project's folder on that machine.</param>
/// <param name="Sources">The subfolders, keyed by <c>volume:NAME</c>, an absolute path, or a path in the project's
/// folder.</param>
public sealed partial record ProjectRecord(string Machine, string Folder, IReadOnlyDictionary<string, RecordedFolder> Sources)
{
    public static readonly ProjectRecord None = new("", "", new Dictionary<string, RecordedFolder>());

    /// <exception cref="JsonException">The text is not a record.</exception>
    public static ProjectRecord Parse(string json) =>
        JsonSerializer.Deserialize(json, ProjectRecordFormat.Default.ProjectRecord) ?? throw new JsonException("it is null");

    public string ToJson() => JsonSerializer.Serialize(this, ProjectRecordFormat.Default.ProjectRecord);

    [JsonSourceGenerationOptions(
        PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
        RespectRequiredConstructorParameters = true,
        RespectNullableAnnotations = true
    )]
    [JsonSerializable(typeof(ProjectRecord))]
    private sealed partial class ProjectRecordFormat : JsonSerializerContext;
}

/// <summary>The subfolder of an instance's data folder that holds a compose volume or host path.</summary>
/// <param name="Name">The path within the data folder.</param>
public sealed record RecordedFolder(string Name)
{
    /// <summary>
    /// Whether any service has ever had write access to this folder. If so, the folder is still treated as data after it becomes
    /// read-only.
    /// </summary>
    public bool IsWritten { get; init; }

    public bool IsFile { get; init; }

    /// <summary>
    /// True if the cluster has its own data for this folder, so local files are no longer uploaded to it. This is the case after
    /// a running compose project was migrated.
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

    /// <summary>
    /// The reason why the file or folder cannot be sent to the nodes, such as "is larger than 2 GiB". Empty if it can be sent.
    /// </summary>
    public string Obstacle { get; init; } = "";

    /// <summary>A file whose name suggests a private key or passwords; empty if there is none.</summary>
    public string SecretFile { get; init; } = "";

    /// <summary>A file that identifies the folder as a database server's data directory; empty if there is none.</summary>
    public string DatabaseFile { get; init; } = "";
}

using System.Text.Json;
using System.Text.Json.Serialization;
using Pryvd.Model;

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
    /// <summary>The variable in the scope of the project that stores the record.</summary>
    public const string Key = "compose.project";

    private const string RemovedPrefix = "removed-";

    public static readonly ProjectRecord None = new("", "", new Dictionary<string, RecordedFolder>());

    /// <summary>
    /// The keys of the secrets that were stored from the project's files. Only these are deleted when they have been replaced.
    /// Null in an old record.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Secrets { get; init; }

    /// <summary>The ids of the images that were pulled or built for the next deploy, by name.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyDictionary<string, string>? StagedImages { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public VolumeRemoval? Removal { get; init; }

    /// <summary>The stopped services that no command has asked for yet. Under docker compose they would have no container.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal IReadOnlyList<string>? Unstarted { get; init; }

    /// <summary>
    /// The volumes that the project's images declare, by image id. With them, the cluster can decide the project's protection
    /// without its file. Null if that file sets 'home', or may have.
    /// </summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal IReadOnlyDictionary<string, IReadOnlyList<string>>? ImageVolumes { get; init; }

    /// <summary>
    /// Returns the record for the next deploy. Removed volumes get new folders, and their old folders keep their names, so that
    /// a rollback finds them.
    /// </summary>
    /// <param name="version">The project's last version. Undoing the removal creates a newer one.</param>
    public ProjectRecord AfterRemoval(long version)
    {
        if (Removal?.Version != version)
        {
            return this;
        }

        string Retire(string source) =>
            Removal.Volumes.Contains(source.Split('/')[0]) ? $"{RemovedPrefix}{version}:{source}" : source;
        return this with { Sources = Sources.ToDictionary(item => Retire(item.Key), item => item.Value), Removal = null };
    }

    /// <summary>
    /// Gives volumes the removed folders that a rollback has mounted again. The next deploy would otherwise take them away.
    /// </summary>
    /// <param name="current">The project's last version, or null.</param>
    public ProjectRecord AfterRollback(Model.Components.ComponentSpec? current)
    {
        var mounted = (current?.Parts ?? []).SelectMany(part => part.Folders.Values).ToHashSet(StringComparer.Ordinal);
        var sources = Sources.ToDictionary();
        foreach (var (key, folder) in Sources)
        {
            if (
                key.StartsWith(RemovedPrefix, StringComparison.Ordinal)
                && key.Split(':', 2) is [_, var source]
                && mounted.Contains(folder.Name)
                && sources.TryGetValue(source, out var successor)
                && !mounted.Contains(successor.Name)
            )
            {
                (sources[source], sources[key]) = (folder, successor);
            }
        }

        return this with
        {
            Sources = sources,
        };
    }

    /// <exception cref="JsonException">The text is not a record.</exception>
    public static ProjectRecord Parse(string json) =>
        JsonSerializer.Deserialize(json, ProjectRecordFormat.Default.ProjectRecord) ?? throw new JsonException("it is null");

    /// <summary>Returns the stored record of a project, or null if there is none that can be read.</summary>
    public static ProjectRecord? Find(ClusterState state, string project)
    {
        try
        {
            return state.Vars.Find(new VarName(VarScope.ForComponent(project), Key)) is { } stored ? Parse(stored.Json) : null;
        }
        catch (JsonException)
        {
            // The import reports a damaged record, because it needs the names of the folders.
            return null;
        }
    }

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

/// <summary>The volumes that 'compose down -v' has removed when it deleted a version of the project.</summary>
public sealed record VolumeRemoval(long Version, IReadOnlyList<string> Volumes);

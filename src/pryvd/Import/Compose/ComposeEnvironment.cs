using Pryvd.Model.Components;

namespace Pryvd.Specs.Compose;

/// <summary>
/// The external inputs of a compose file, such as variables and other files. Paths are relative to the compose file.
/// </summary>
/// <param name="Variable">Returns an environment variable of the user who runs the import, or null if it is not set.</param>
/// <param name="File">Returns the text of a file, or null if it cannot be read.</param>
/// <param name="IsFile">Returns true for a file, false for a folder, and null if the path does not exist.</param>
public sealed record ComposeEnvironment(Func<string, string?> Variable, Func<string, string?> File, Func<string, bool?> IsFile)
{
    /// <summary>Absolute path of the folder that contains the compose file. Its name is the default project name.</summary>
    public string Folder { get; init; } = "";

    /// <summary>
    /// Lists the files below a folder in sorted order. The list is truncated if the folder has too many files to embed in a
    /// component file.
    /// </summary>
    public Func<string, IReadOnlyList<string>> FilesIn { get; init; } = _ => [];

    /// <summary>
    /// Returns a summary of a local folder or file, such as its number of files. If this function is null, <see cref="FilesIn"/>
    /// is used instead.
    /// </summary>
    public Func<string, LocalContent>? Inspect { get; init; }

    /// <summary>The host name of this machine.</summary>
    public string Machine { get; init; } = "";

    /// <summary>
    /// Which data folder stores each volume, as saved in the cluster when this compose project was last applied.
    /// </summary>
    public ProjectRecord Record { get; init; } = ProjectRecord.None;

    /// <summary>Lists the files that match an absolute pattern such as <c>/etc/app/*.env</c>, in sorted order.</summary>
    public Func<string, IReadOnlyList<string>> Glob { get; init; } = _ => [];

    /// <summary>
    /// Reads a file that is mounted into a container. Returns null if it is not text or exceeds the size limit of secrets.
    /// </summary>
    public Func<string, string?> ReadConfigFile { get; init; } = File;

    /// <summary>Permissions of a file, in octal.</summary>
    public Func<string, string> ModeOf { get; init; } = _ => "0644";

    /// <summary>Converts a path to be relative to the component file, which may be in another folder.</summary>
    public Func<string, string> FromComponent { get; init; } = path => path;

    /// <summary>The time zone of the machine, such as <c>Europe/Paris</c>.</summary>
    public string TimeZone { get; init; } = "UTC";

    /// <summary>The override files, in order; null to use those that compose finds by default.</summary>
    public IReadOnlyList<string>? OverrideFiles { get; init; }

    /// <summary>
    /// Groups of files with variables; an earlier group takes precedence. Null to use COMPOSE_ENV_FILES or .env.
    /// </summary>
    internal IReadOnlyList<IReadOnlyList<string>>? EnvFiles { get; init; }

    /// <summary>The services that are included even if none of their profiles is selected.</summary>
    internal IReadOnlyCollection<string> EnabledServices { get; init; } = [];

    /// <summary>The machine's architecture as container images name it, such as amd64.</summary>
    public string Architecture { get; init; } = "";

    /// <summary>
    /// Whether a running compose project is being migrated. The caller then copies the data of writable volumes, so the import
    /// does not warn about that data.
    /// </summary>
    public bool IsTakenOver { get; init; }

    /// <summary>
    /// Whether the caller applies the component immediately and stores its secrets in the cluster. If true, unset variables
    /// become empty, as in compose.
    /// </summary>
    public bool IsApplied { get; init; }

    /// <summary>Whether the project is applied to a namespace other than default, where free port numbers are not public.</summary>
    public bool IsInNamespace { get; init; }

    /// <summary>The name of that namespace, whose file <c>.env.NAME</c> takes precedence over <c>.env</c>. Empty for default.</summary>
    internal string Namespace { get; init; } = "";

    /// <summary>Whether the built-in proxy serves the project's routes, so that their ports need not be open to the outside.</summary>
    internal bool HasProxy { get; init; }

    /// <summary>Whether services without a common network are kept apart. That needs the deployed project, so an import leaves it out.</summary>
    internal bool CanIsolate { get; init; }

    /// <summary>Whether a person agrees, or will be asked, before a port closes that is open now.</summary>
    internal bool MayClosePorts { get; init; }

    /// <summary>The domain below which the project's namespace moves its host names, or empty.</summary>
    public string Domain { get; init; } = "";

    /// <summary>The keys of the namespace's variables. They take precedence over .env.</summary>
    public IReadOnlyCollection<string> NamespaceVariables { get; init; } = [];

    /// <summary>Keys in the scope of the cluster. Only those of otherwise unset variables need to be listed.</summary>
    internal IReadOnlyCollection<string> ClusterKeys { get; init; } = [];

    /// <summary>
    /// Whether the caller builds the images. False when a running compose project is migrated, because its existing images are
    /// reused.
    /// </summary>
    public bool BuildsImages => IsApplied && !IsTakenOver;

    /// <summary>
    /// The component's existing cluster variables, with their values. If one of them already holds a secret, the import reuses
    /// it. The import never changes their values, because earlier component versions use them.
    /// </summary>
    public IReadOnlyDictionary<string, string> StoredVariables { get; init; } = new Dictionary<string, string>();

    /// <summary>
    /// The component versions stored in the cluster, current version first. The import reuses the data folder names from these
    /// versions.
    /// </summary>
    public IReadOnlyList<ComponentSpec> Versions { get; init; } = [];

    /// <summary>
    /// Maximum number of files in a folder that is embedded in the component file. A larger folder is uploaded separately as an
    /// archive.
    /// </summary>
    public const int MaxEmbeddedFiles = 32;

    /// <summary>Returns an environment that consists of the given texts, keyed by their paths. It never reads a disk.</summary>
    public static ComposeEnvironment FromTexts(string project, IReadOnlyDictionary<string, string> texts)
    {
        static string Key(string path) => ProjectPath.Clean($"/project/{path}");

        var files = texts.DistinctBy(file => Key(file.Key)).ToDictionary(file => Key(file.Key), file => file.Value);
        IReadOnlyList<string> FilesIn(string folder) =>
            [
                .. files
                    .Keys.Where(key => key.StartsWith($"{Key(folder)}/", StringComparison.Ordinal))
                    .Order(StringComparer.Ordinal)
                    .Select(key => folder.TrimEnd('/') + key[Key(folder).Length..]),
            ];
        string? Read(string path) => path.StartsWith('/') ? null : files.GetValueOrDefault(Key(path));
        bool? IsFile(string path)
        {
            if (Read(path) is not null)
            {
                return true;
            }

            return !path.StartsWith('/') && FilesIn(path).Count > 0 ? false : null;
        }

        return new ComposeEnvironment(name => name == "COMPOSE_PROJECT_NAME" ? project : null, Read, IsFile)
        {
            FilesIn = FilesIn,
        };
    }

    /// <summary>What the bundle of a writable folder would contain, for the folders that were compared with their live data.</summary>
    internal IReadOnlyDictionary<string, LocalContent> Outgoing { get; init; } = new Dictionary<string, LocalContent>();

    internal IReadOnlyList<OtherProject> OtherProjects { get; init; } = [];

    internal LocalContent ContentOf(string path) =>
        Inspect?.Invoke(path) ?? new LocalContent(IsFile(path) == true ? 1 : FilesIn(path).Count);

    /// <summary>Normalizes a path: relative to the compose file if it is within that file's folder, otherwise absolute.</summary>
    internal string NormalizePath(string path)
    {
        if (path.Length == 0 || path[0] == '~' || path.Contains('\\', StringComparison.Ordinal) || path.AsSpan(1).StartsWith(":"))
        {
            return path;
        }

        var clean = ProjectPath.Clean(path[0] == '/' ? path : $"./{path}");
        var full = clean[0] != '/' && clean.StartsWith("..", StringComparison.Ordinal) ? Absolute(clean) : clean;
        if (Folder.Length <= 1)
        {
            return full;
        }

        if (full == Folder)
        {
            return ".";
        }

        return ProjectPath.IsBelow(full, Folder) ? $".{full[Folder.Length..]}" : full;
    }

    /// <summary>Converts a path relative to the compose file to an absolute path.</summary>
    internal string Absolute(string path) => path[0] == '/' || Folder.Length <= 1 ? path : ProjectPath.Clean($"{Folder}/{path}");
}

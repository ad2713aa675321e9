using Pryvd.Model.Components;
using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>
/// The result of importing a compose project: one component, in which each compose service is one program (part).
/// </summary>
/// <param name="Name">Name of the compose project and of the component.</param>
/// <param name="Folders">Maps the volumes and host paths to subfolders of the instance's data folder.</param>
/// <param name="Secrets">The cluster variables that the component references, with their values from compose.</param>
/// <param name="Notes">The differences from compose, with advice.</param>
/// <param name="Fault">The reason why the file cannot be read, or null.</param>
public sealed record ImportedProject(
    string Name,
    IReadOnlyList<ImportedFolder> Folders,
    IReadOnlyDictionary<string, string> Secrets,
    IReadOnlyList<ImportNote> Notes,
    SpecFault? Fault
)
{
    /// <summary>The component, with placeholders for its images and bundles. Null if a value has the wrong form.</summary>
    public ComponentSpec? Spec { get; init; }

    /// <summary>The keys of the component, each with its position in the compose files.</summary>
    internal YamlMap Document { get; init; } = YamlNodes.EmptyMap;

    /// <summary>The text of the component file, for people.</summary>
    public string Yaml => SpecYaml.Format(Document);

    /// <summary>Variables that the project references but that have neither a value nor a default.</summary>
    public IReadOnlyCollection<string> Unset { get; init; } = [];

    /// <summary>For each deployed service, the variables whose absence would take a secret away from it.</summary>
    internal ILookup<string, string> UnsetSecrets { get; init; } = Array.Empty<string>().ToLookup(name => name);

    /// <summary>The names of the compose services that are included in the component.</summary>
    public IReadOnlyList<string> Services { get; init; } = [];

    /// <summary>The mapping of volumes to data folders, which the cluster stores when the compose project is applied.</summary>
    public ProjectRecord Record { get; init; } = ProjectRecord.None;

    /// <summary>
    /// Warnings about data that the services can access under compose but not under pryvd. Each warning explains how to keep the
    /// data. If the project is only converted, not applied, the general import notes repeat these warnings.
    /// </summary>
    public IReadOnlyList<ImportNote> MissingData { get; init; } = [];

    /// <summary>The images that the caller must build. Empty unless <see cref="ComposeEnvironment.BuildsImages"/>.</summary>
    public IReadOnlyList<ServiceBuild> Builds { get; init; } = [];

    /// <summary>Whether the result depends on <see cref="ComposeEnvironment.HasProxy"/>.</summary>
    internal bool PublishesRoutedPort { get; init; }

    /// <summary>Whether the component's <c>home</c> is the user's choice.</summary>
    internal bool NamesHome { get; init; }

    internal IReadOnlyList<ImportedService> Details { get; init; } = [];

    /// <inheritdoc cref="ProjectFolders.Sources"/>
    internal IReadOnlyList<string> Sources { get; init; } = [];

    internal static ImportedProject Failed(SpecFault fault) => new("", [], new Dictionary<string, string>(), [], fault);

    internal bool MayPull(string image) => !Details.Any(service => service.Image == image && service.Pull == PullPolicy.Never);

    /// <summary>The folders that the file asks to mount from the node, under <c>node_folders</c>.</summary>
    internal IReadOnlyList<string> NodeFolders { get; init; } = [];
}

/// <summary>
/// A data folder that one compose service mounts. If several services share a folder, their records have the same
/// <paramref name="Home"/>.
/// </summary>
/// <param name="Part">Name of the compose service that mounts the folder. The service keeps this name in the component.</param>
/// <param name="Target">The path in the container.</param>
/// <param name="Source">The volume name in the container engine, or a host path as written in the compose file; empty for an
/// anonymous volume.</param>
/// <param name="IsPath">Whether the source is a host path.</param>
/// <param name="Home">The path within the instance's data folder.</param>
public sealed record ImportedFolder(string Part, string Target, string Source, bool IsPath, string Home)
{
    /// <summary>Whether the source is a single file.</summary>
    public bool IsFile { get; init; }

    /// <summary>Whether the service has turned off the sending of local files, by listing its bundles itself.</summary>
    internal bool IsUnsent { get; init; }
}

using System.Collections.Immutable;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// The configuration that an instance needs in addition to its assignment: cluster variables, and files rendered from templates.
/// </summary>
public sealed record Configuration
{
    /// <summary>
    /// Key in <see cref="ContentHashes"/> for the hash of all settings that the instance reads only at startup.
    /// </summary>
    public const string StartKey = "";

    /// <summary>Like <see cref="StartKey"/>, but this hash stays the same when secrets are encrypted with a new key.</summary>
    internal const string StableStartKey = "/start";

    /// <summary>Key in <see cref="ContentHashes"/> for the role of a replica. It cannot collide with a file path.</summary>
    public const string RoleKey = "/role";

    /// <summary>
    /// Key in <see cref="ContentHashes"/> that marks a process as exempt from its instance's restart, because its configuration
    /// had not changed.
    /// </summary>
    public const string SkippedRestartKey = "/restart";

    /// <summary>Key among the recorded hashes that marks a task which had finished before its instance came to this node.</summary>
    internal const string SkippedTaskKey = "/done";

    public static readonly ImmutableSortedDictionary<string, string> NoHashes = ImmutableSortedDictionary.Create<string, string>(
        StringComparer.Ordinal
    );

    /// <summary>The empty configuration, for assignments that need no variables or files.</summary>
    public static readonly Configuration None = new() { Generation = 0, SpecVersion = 0 };

    /// <summary>Identifies the assignment of the instance to this node for which the configuration was built.</summary>
    public required long Generation { get; init; }

    public required long SpecVersion { get; init; }

    /// <summary>Variable values by name, as in <c>${var.smtp.host}</c>.</summary>
    public IReadOnlyDictionary<string, string> Values { get; init; } = new Dictionary<string, string>();

    /// <summary>
    /// Maps the JSON value of each secret that the instance reads to the secret's name. <see cref="Redactor"/> uses this map to
    /// redact messages.
    /// </summary>
    public IReadOnlyDictionary<string, string> Secrets { get; init; } = new Dictionary<string, string>();

    /// <summary>
    /// Hashes for detecting configuration changes. Each file that can be reloaded has its own hash, keyed by path. One more hash
    /// covers all settings that require a restart.
    /// </summary>
    public ImmutableSortedDictionary<string, string> ContentHashes { get; init; } = NoHashes;

    /// <summary>Whether a template reads the routes or the instances of a component, as the template of a proxy does.</summary>
    public bool ListsInstances { get; init; }

    /// <summary>Null if the instance is not replicated.</summary>
    public RoleInfo? Role { get; init; }

    /// <summary>The reason why the instance cannot start, or empty.</summary>
    public string Error { get; init; } = "";

    /// <summary>
    /// A problem that does not prevent the instance from starting, such as a template that could not be rendered again.
    /// </summary>
    public string Warning { get; init; } = "";

    /// <summary>The code for <see cref="Error"/>.</summary>
    public StatusReason ErrorCode { get; init; }

    /// <summary>The machine-readable code for <see cref="Warning"/>.</summary>
    public StatusReason WarningCode { get; init; }

    public static bool IsNeededBy(ComponentSpec spec) =>
        spec.IsReplicated || spec.Files.Count > 0 || ClusterVariables.KeysOf(spec).Count > 0;

    public bool IsFor(Assignment assignment) => Generation == assignment.Generation && SpecVersion == assignment.SpecVersion;

    /// <summary>Whether these hashes stand for the same startup settings as this configuration.</summary>
    internal bool HasStartSettings(ImmutableSortedDictionary<string, string> hashes) =>
        hashes.GetValueOrDefault(StartKey) == ContentHashes.GetValueOrDefault(StartKey)
        || (hashes.TryGetValue(StableStartKey, out var stable) && stable == ContentHashes.GetValueOrDefault(StableStartKey));
}

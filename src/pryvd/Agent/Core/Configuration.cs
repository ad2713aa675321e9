using System.Collections.Immutable;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// The configuration that an instance needs in addition to its assignment: cluster variables, and files rendered from templates.
/// </summary>
public sealed record Configuration
{
    /// <summary>Key in <see cref="ContentHashes"/> for the hash of everything that is read only at start.</summary>
    public const string StartKey = "";

    /// <summary>Key in <see cref="ContentHashes"/> for the role of a replica. It cannot collide with a file path.</summary>
    public const string RoleKey = "/role";

    /// <summary>Key in <see cref="ContentHashes"/> for a restart that skipped the run because none of its inputs had changed.</summary>
    public const string SkippedRestartKey = "/restart";

    public static readonly ImmutableSortedDictionary<string, string> NoHashes = ImmutableSortedDictionary.Create<string, string>(
        StringComparer.Ordinal
    );

    /// <summary>For assignments that need no configuration.</summary>
    public static readonly Configuration None = new() { Generation = 0, SpecVersion = 0 };

    /// <summary>Generation of the assignment that this configuration belongs to.</summary>
    public required long Generation { get; init; }

    public required long SpecVersion { get; init; }

    /// <summary>Variable values by name, as in <c>${var.smtp.host}</c>.</summary>
    public IReadOnlyDictionary<string, string> Values { get; init; } = new Dictionary<string, string>();

    /// <summary>
    /// Names of all secrets that the instance reads, keyed by their JSON values. <see cref="Redactor"/> uses them to redact
    /// messages.
    /// </summary>
    public IReadOnlyDictionary<string, string> Secrets { get; init; } = new Dictionary<string, string>();

    /// <summary>
    /// Hashes for detecting changes that the instance must react to: one per file that has a reload signal or command, keyed by
    /// path, and one for everything that requires a restart.
    /// </summary>
    public ImmutableSortedDictionary<string, string> ContentHashes { get; init; } = NoHashes;

    /// <summary>Null if the instance is not replicated.</summary>
    public RoleInfo? Role { get; init; }

    /// <summary>The reason why the instance cannot start, or empty.</summary>
    public string Error { get; init; } = "";

    /// <summary>A warning that does not prevent a start, such as a file that could not be rendered again.</summary>
    public string Warning { get; init; } = "";

    /// <summary>The code for <see cref="Error"/>.</summary>
    public StatusReason ErrorCode { get; init; }

    /// <summary>The code for <see cref="Warning"/>.</summary>
    public StatusReason WarningCode { get; init; }

    public static bool IsNeededBy(ComponentSpec spec) =>
        spec.IsReplicated || spec.Files.Count > 0 || ClusterVariables.KeysOf(spec).Count > 0;

    public bool IsFor(Assignment assignment) => Generation == assignment.Generation && SpecVersion == assignment.SpecVersion;
}

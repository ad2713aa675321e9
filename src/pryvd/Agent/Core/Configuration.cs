using System.Collections.Immutable;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>What an instance is configured with beside its order: variables of the cluster, and files that are made from templates.</summary>
public sealed record Configuration
{
    /// <summary>The name under which <see cref="Marks"/> has all that is read by a start alone.</summary>
    public const string Start = "";

    /// <summary>And the role of a copy. No path begins like that.</summary>
    public const string OfRole = "/role";

    /// <summary>And the restart that left a run alone, because nothing that it reads had changed.</summary>
    public const string OfRestart = "/restart";

    public static readonly ImmutableSortedDictionary<string, string> NoMarks = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    /// <summary>For orders that need none.</summary>
    public static readonly Configuration None = new() { Generation = 0, SpecVersion = 0 };

    /// <summary>Of the order that it is for.</summary>
    public required long Generation { get; init; }

    public required long SpecVersion { get; init; }

    /// <summary>By name, as in <c>${var.smtp.host}</c>.</summary>
    public IReadOnlyDictionary<string, string> Values { get; init; } = new Dictionary<string, string>();

    /// <summary>The secrets that the instance reads in any way: their names by their values as JSON. Messages have no values (<see cref="Wording"/>).</summary>
    public IReadOnlyDictionary<string, string> Secrets { get; init; } = new Dictionary<string, string>();

    /// <summary>
    /// Hashes that differ when the instance must hear of a change: of each file by its path, where that asks for a signal or a command, and of
    /// what needs another start.
    /// </summary>
    public ImmutableSortedDictionary<string, string> Marks { get; init; } = NoMarks;

    /// <summary>Null for an instance with one copy alone.</summary>
    public RoleFacts? Role { get; init; }

    /// <summary>Why the instance cannot be started; empty when it can.</summary>
    public string Problem { get; init; } = "";

    /// <summary>What people should know though it can be started: a file that could not be made anew.</summary>
    public string Note { get; init; } = "";

    /// <summary>The code for <see cref="Problem"/>.</summary>
    public StatusNote ErrorCode { get; init; }

    /// <summary>The code for <see cref="Note"/>.</summary>
    public StatusNote WarningCode { get; init; }

    public static bool IsNeededBy(ComponentSpec spec) => spec.IsReplicated || spec.Files.Count > 0 || ClusterVariables.KeysOf(spec).Count > 0;

    public bool IsFor(Assignment order) => Generation == order.Generation && SpecVersion == order.SpecVersion;
}

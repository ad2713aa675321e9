using System.Collections;
using System.Collections.Immutable;

namespace Pryvd.Model;

/// <summary>A condition of a machine that needs an operator, although its node works. Only the node itself can detect it.</summary>
/// <param name="Subject">What the warning is about, as each <see cref="NodeWarningKind"/> describes.</param>
/// <param name="ExpiresMs">When the subject expires or is deleted, in Unix milliseconds; 0 if it does not.</param>
public sealed record NodeWarning(NodeWarningKind Kind, string Subject = "", long ExpiresMs = 0)
{
    public const int MaxSubjectLength = 256;

    public DateTimeOffset Expires =>
        DateTimeOffset.FromUnixTimeMilliseconds(Math.Clamp(ExpiresMs, 0, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()));
}

/// <summary>The names of these values are stored and sent to other nodes, in lower case with underscores.</summary>
public enum NodeWarningKind
{
    /// <summary>System updates wait for a reboot.</summary>
    RebootRequired,

    /// <summary>The guard was not restarted after an upgrade. The subject is its release.</summary>
    GuardOutdated,

    /// <summary>A clone of the machine was started. The subject is its address.</summary>
    Cloned,

    /// <summary>A compose project that a component replaced runs again under Docker. The subject is its name.</summary>
    DockerProjectRestarted,

    /// <summary>A compose project that a component replaced runs again under Podman. The subject is its name.</summary>
    PodmanProjectRestarted,

    DashboardCertificateExpiring,

    /// <summary>The subject is the host name.</summary>
    HttpsCertificateExpiring,

    /// <summary>The subject is the instance.</summary>
    StandbyOutdated,

    /// <summary>The node should store the standby of an instance, but has no complete copy. The subject is the instance.</summary>
    StandbyMissing,

    /// <summary>The subject is the instance.</summary>
    FrequentCrashes,

    /// <summary>The node may have the last writes of an instance that now runs elsewhere. The subject is the folder below <c>homes</c>.</summary>
    DataLeftBehind,

    /// <summary>A mount prevents the cleanup of a copy. The subject is the mount point.</summary>
    MountBlocksCleanup,

    /// <summary>The list was too long. The subject is the number of warnings that were left out.</summary>
    MoreOmitted,
}

/// <summary>A bounded list of a node's warnings, compared by value.</summary>
public sealed class NodeWarnings : IReadOnlyCollection<NodeWarning>, IEquatable<NodeWarnings>
{
    public const int MaxCount = 100;

    public static readonly NodeWarnings Empty = new([]);

    private readonly ImmutableArray<NodeWarning> _items;

    private NodeWarnings(ImmutableArray<NodeWarning> items) => _items = items;

    public int Count => _items.Length;

    /// <summary>Sorts by kind. If there are too many, the last entry says how many were left out.</summary>
    public static NodeWarnings From(IEnumerable<NodeWarning> warnings)
    {
        var all = warnings
            .Select(warning => warning with { Subject = Clip.To(warning.Subject, NodeWarning.MaxSubjectLength) })
            .OrderBy(warning => warning.Kind)
            .ToList();
        if (all.Count <= MaxCount)
        {
            return new NodeWarnings([.. all]);
        }

        const int listed = MaxCount - 1;
        return new NodeWarnings([.. all.Take(listed), new NodeWarning(NodeWarningKind.MoreOmitted, $"{all.Count - listed}")]);
    }

    public bool Equals(NodeWarnings? other) => other is not null && _items.SequenceEqual(other._items);

    public override bool Equals(object? obj) => Equals(obj as NodeWarnings);

    public override int GetHashCode() => _items.Length;

    public IEnumerator<NodeWarning> GetEnumerator() => _items.AsEnumerable().GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}

using Google.Protobuf;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Projects;

namespace Pryvd.Model;

/// <summary>The cluster's record of a credential. The credential cannot be computed from it.</summary>
public sealed record Grant
{
    private static readonly string[] RoleNames = ["view", "deploy", "admin"];

    public required string Name { get; init; }

    public required AccessRole Role { get; init; }

    /// <summary>A namespace, the beginning of names followed by *, or empty for the cluster.</summary>
    public required string Namespace { get; init; }

    /// <summary>The full names of the projects to which the grant is limited, or empty for all of its namespaces.</summary>
    public IReadOnlyList<string> Projects { get; init; } = [];

    /// <summary>The SHA-256 of the credential's public key.</summary>
    public required ByteString KeyHash { get; init; }

    /// <summary>A hash of the credential, with which a node proves to the holder that it belongs to the cluster.</summary>
    public required ByteString ProofKey { get; init; }

    public required long CreatedMs { get; init; }

    public required long ExpiresMs { get; init; }

    public required string CreatedBy { get; init; }

    public bool Revoked { get; init; }

    public bool IsClusterWide => Namespace.Length == 0;

    /// <summary>False for an administrator of the cluster, who can run programs as root.</summary>
    public bool IsRestricted => Role != AccessRole.Admin || !IsClusterWide;

    public string RoleName => NameOf(Role);

    public static string NameOf(AccessRole role) => RoleNames[(int)role];

    public static AccessRole? ParseRole(string name)
    {
        var index = Array.IndexOf(RoleNames, name);
        return index < 0 ? null : (AccessRole)index;
    }

    /// <summary>Whether the grant applies to all of a namespace, or to everything that another grant's namespace stands for.</summary>
    public bool Covers(string name) => Projects.Count == 0 && Reaches(name);

    /// <summary>Whether the grant applies to a namespace, or to some projects in it.</summary>
    public bool Reaches(string name) => IsClusterWide || (name.Length > 0 && NamespaceName.Matches(Namespace, name));

    /// <summary>A project includes its generated members and its clones. Their names alone prove nothing.</summary>
    /// <param name="name">A component, an instance or a part.</param>
    public bool CoversComponent(ComponentTables running, string name)
    {
        if (Projects.Count == 0)
        {
            return Covers(NamespaceName.OfComponent(name));
        }

        var component = name.Split('/')[0];
        var project = Project.Find(running, component);
        return Projects.Contains(project?.Name ?? component)
            || (project?.Main.Spec.Cloned is { } clone && Projects.Contains(Project.NameOf(running, clone.Of)));
    }

    public bool IsActive(long nowMs) => !Revoked && nowMs < ExpiresMs;

    public string StateAt(long nowMs)
    {
        if (Revoked)
        {
            return "revoked";
        }

        return IsActive(nowMs) ? "active" : "expired";
    }
}

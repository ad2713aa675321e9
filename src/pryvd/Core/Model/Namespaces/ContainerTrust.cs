using Pryvd.Model.Projects;

namespace Pryvd.Model.Namespaces;

/// <summary>Tells a node which containers may belong to a person who is not root on it.</summary>
public static class ContainerTrust
{
    /// <summary>A revoked credential still counts, because its images and files remain.</summary>
    public static bool IsTrusted(ClusterState state, string component) =>
        !NamespaceName.IsQualified(component)
        && !state.Grants.Values.Any(grant =>
            grant is { IsRestricted: true, Role: >= AccessRole.Deploy }
            && (grant.CoversComponent(state.Running, component) || grant.Projects.Contains(MemberNames.ProjectOf(component)))
        );
}

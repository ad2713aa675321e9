using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;

namespace Pryvd.Network;

/// <summary>A service as a client and a server in the private network.</summary>
/// <param name="Component">The component that runs the service.</param>
/// <param name="IsInternal">Whether all its networks are internal.</param>
internal sealed record NetworkMember(ComponentSpec Component, ProcessSpec Process, bool IsInternal)
{
    public string Project => Component.ProjectName;

    public string Namespace => NamespaceName.OfComponent(Component.Name);

    /// <summary>A service that is not isolated is always in the default network of its project.</summary>
    public IEnumerable<string> Networks =>
        Process is { IsIsolated: true, Networks.Count: > 0 }
            ? Process.Networks
            : Process.Networks.Append($"{NamespaceName.Local(Project)}_default");

    /// <summary>
    /// A service that is not isolated shares a network with its whole project, because its spec does not name the project's own
    /// networks.
    /// </summary>
    public bool SharesNetworkWith(NetworkMember other)
    {
        if (Project == other.Project && !(Process.IsIsolated && other.Process.IsIsolated))
        {
            return true;
        }

        return Namespace == other.Namespace && Networks.Intersect(other.Networks).Any();
    }

    /// <summary>Whether this service's containers may connect to all ports of another service.</summary>
    public bool Reaches(NetworkMember server)
    {
        if (SharesNetworkWith(server))
        {
            return true;
        }

        if (IsInternal || Project == server.Project)
        {
            return false;
        }

        if (server.Process.AllowFrom.Any(pattern => NamespaceName.Matches(pattern, Namespace)))
        {
            return true;
        }

        var isProxy = Component.Traffic.Length > 0;
        return Namespace == server.Namespace
            && (
                !server.Process.IsIsolated
                || isProxy
                || server.Process.AllowFrom.Contains(SpecRules.ProjectPrefix + NamespaceName.Local(Project))
            );
    }
}

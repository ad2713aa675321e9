using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Model.Namespaces;

/// <summary>
/// A public host name belongs to the namespace with the longest domain that contains it, or else to the namespace that uses it.
/// Messages do not name the other namespace, because the caller may have no right to know it.
/// </summary>
internal static class HostOwnership
{
    private const int MinSharedLabels = 2;

    /// <summary>Moves a host name below a domain: shop.example.com becomes shop.staging.example.com.</summary>
    public static string MoveBelow(string domain, string host)
    {
        if (IsWithin(domain, host))
        {
            return host;
        }

        var labels = host.Split('.');
        var pairs = Enumerable.Reverse(labels).Zip(Enumerable.Reverse(domain.Split('.')));
        var shared = pairs.TakeWhile(pair => pair.First == pair.Second).Count();
        return string.Join('.', labels.SkipLast(shared < MinSharedLabels ? 0 : shared).Append(domain));
    }

    /// <summary>Returns why a component may not have a host name that is new to its namespace, or null.</summary>
    public static string? FindObstacle(ClusterState state, ComponentSpec spec)
    {
        var space = NamespaceName.OfComponent(spec.Name);
        var foreign = Claims(state).Where(claim => claim.Namespace != space && OwnerOf(state, claim.Host) is null).ToList();
        var taken = HostsOf(spec)
            .Except(Claims(state).Where(claim => claim.Namespace == space).Select(claim => claim.Host))
            .FirstOrDefault(host =>
                OwnerOf(state, host) is { } owner ? owner != space : foreign.Exists(claim => Overlap(claim.Host, host))
            );
        var advice = space == NamespaceName.Default ? "" : $", or run 'pryvd namespace update {space} --domain DOMAIN'";
        return taken is null ? null : $"the host name {taken} belongs to another namespace; choose another name{advice}";
    }

    /// <summary>Returns why the domain of a namespace, which is already in the state, is not available, or null.</summary>
    public static string? FindDomainConflict(ClusterState state, NamespaceSetting space)
    {
        if (space.Domain.Length > 0 && state.Settings.Namespaces.Values.Count(other => other.Domain == space.Domain) > 1)
        {
            return $"another namespace has the domain {space.Domain}; choose another domain";
        }

        return Claims(state)
            .Where(claim => claim.Namespace != space.Name && OwnerOf(state, claim.Host) == space.Name)
            .Select(claim => $"{claim.Host} is in use in another namespace; choose a domain that does not contain it")
            .FirstOrDefault();
    }

    private static IEnumerable<string> HostsOf(ComponentSpec spec) =>
        spec.WithAllParts().Routes.Where(route => !route.IsPrivate).Select(route => route.Host);

    /// <summary>Instances count too, because they serve the routes of their own version until they are updated or gone.</summary>
    private static IEnumerable<(string Namespace, string Host)> Claims(ClusterState state) =>
        state
            .Running.Components.Values.Select(component => component.Spec)
            .Concat(state.Running.Assignments.All.Select(assignment => assignment.Spec))
            .SelectMany(spec => HostsOf(spec).Select(host => (NamespaceName.OfComponent(spec.Name), host)))
            .Distinct();

    private static string? OwnerOf(ClusterState state, string host) =>
        state
            .Settings.Namespaces.Values.Where(space => space.Domain.Length > 0)
            .Where(space => NamesOf(host).Any(name => IsWithin(space.Domain, name)))
            .MaxBy(space => space.Domain.Length)
            ?.Name;

    private static bool IsWithin(string domain, string host) => $".{host}".EndsWith($".{domain}", StringComparison.Ordinal);

    /// <summary>Whether a request could match both host names, which may be patterns.</summary>
    public static bool Overlap(string one, string other) => Covers(one, other) || Covers(other, one);

    private static bool Covers(string pattern, string host) =>
        NamesOf(host).SelectMany(name => HostPattern.MatchingWildcards(name).Append(name)).Intersect(NamesOf(pattern)).Any();

    /// <summary>Returns the names and wildcards that a route can have with any number of instances.</summary>
    private static IEnumerable<string> NamesOf(string host) =>
        Enumerable
            .Range(0, HostPattern.ForInstance(host, default) == host ? 1 : ComponentSpec.MaxCount)
            .Select(ordinal => HostPattern.ForInstance(HostPattern.ToWildcard(host), new InstanceId("", ordinal)));
}

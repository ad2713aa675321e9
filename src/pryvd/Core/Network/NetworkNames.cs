using System.Globalization;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Networking;
using Pryvd.Model.Projects;

namespace Pryvd.Network;

/// <summary>A host name in the private network.</summary>
/// <param name="Spec">The component that the name resolves to.</param>
public sealed record NetworkName(string Name, Ipv4 Address, ComponentSpec Spec)
{
    /// <summary>
    /// The component's service (part) that the host name resolves to, or null if the name refers to the whole component.
    /// </summary>
    public PartSpec? Part { get; init; }

    /// <summary>Whether the host name resolves to one specific instance.</summary>
    public bool IsInstance { get; init; }
}

/// <summary>Lists the host names of the private network. If a name is defined twice, the first definition wins.</summary>
public static class NetworkNames
{
    private const string Suffix = ".internal";

    /// <summary>Returns the host names that resolve on the nodes and in the default namespace.</summary>
    public static IReadOnlyList<NetworkName> All(ClusterState state) => In(state, NamespaceName.Default);

    /// <summary>Returns the names of a namespace, and then those of the servers that allow it, as in db.shop.staging.internal.</summary>
    internal static IReadOnlyList<NetworkName> In(ClusterState state, string space)
    {
        var specs = state.Running.Components.Values.ToLookup(
            item => NamespaceName.OfComponent(item.Name) == space,
            item => item.Spec
        );
        var components = specs[true]
            .Select(spec => Create(state, NamespaceName.Local(spec.Name) + Suffix, AddressKeys.Component(spec.Name), spec));
        var further = specs[true].SelectMany(spec => FurtherNames(state, spec));
        return Distinct(components.Concat(further).Concat(specs[false].SelectMany(spec => SharedNames(state, spec, space))));
    }

    /// <summary>
    /// Returns the short host names by which a container reaches other components' programs on a shared network.
    /// </summary>
    /// <param name="part">The name of the service (part) that the container runs, or an empty string.</param>
    public static IReadOnlyList<NetworkName> Aliases(ClusterState state, string component, string part) =>
        Distinct(AliasCandidates(state, component, part).Select(item => Create(state, item.Name, item.Key, item.Spec)));

    /// <summary>
    /// Returns all services that offer a short name to a container, in order of precedence. The container's own project comes
    /// first and then the oldest component, so that a new project takes no name away.
    /// </summary>
    internal static IEnumerable<(string Name, string Key, ComponentSpec Spec)> AliasCandidates(
        ClusterState state,
        string component,
        string part
    )
    {
        if (state.Running.Components.GetValueOrDefault(component)?.Spec is not { } own)
        {
            return [];
        }

        // A container that is not one of the component's services, such as the one for the 'release' hook, joins the networks of
        // all services.
        var found = own.PartProcesses.FirstOrDefault(item => item.Name == StandIns.OwnerOf(part)).Part;
        var processes = found is null ? own.ProcessSpecs : [found];
        var clients = processes.Select(process => new NetworkMember(own, process, IsInternal: false)).ToList();
        var ownHosts = processes
            .SelectMany(process => process.Container.GetValueOrDefault("extra_hosts", []))
            .Select(entry => entry.Split(':', '=')[0]);
        var taken = own.Parts.SelectMany(ShortNamesOf).Concat(ownHosts).ToHashSet(StringComparer.OrdinalIgnoreCase);
        return from other in state.Running.Components.Values
            where other.Name != component && NamespaceName.OfComponent(other.Name) == NamespaceName.OfComponent(component)
            from target in other.Spec.ProcessSpecs
            where clients.Exists(new NetworkMember(other.Spec, target, IsInternal: false).SharesNetworkWith)
            orderby other.Name == own.ProjectName descending, other.Created
            let key = other.Spec.Parts.Count > 0 ? AddressKeys.Part(other.Name, target.Name) : AddressKeys.Component(other.Name)
            from name in ShortNamesOf(target)
            where !taken.Contains(name)
            select (name.ToLowerInvariant(), key, other.Spec);
    }

    private static IEnumerable<NetworkName?> SharedNames(ClusterState state, ComponentSpec spec, string client)
    {
        foreach (var process in spec.ProcessSpecs.Where(process => NamespaceIsolation.Allows(spec, process, client)))
        {
            var project = spec.ProjectName;
            var domain = $"{NamespaceName.Local(project)}.{NamespaceName.OfComponent(project)}{Suffix}";
            yield return Create(state, domain, AddressKeys.Component(project), spec);
            yield return Create(state, $"{process.Name}.{domain}", AddressKeys.Part(spec.Name, process.Name), spec);
        }
    }

    private static IEnumerable<NetworkName?> FurtherNames(ClusterState state, ComponentSpec spec)
    {
        var domain = NamespaceName.Local(spec.Name) + Suffix;
        foreach (var part in spec.Parts)
        {
            var name = Create(state, $"{part.Name}.{domain}", AddressKeys.Part(spec.Name, part.Name), spec);
            yield return name is null ? null : name with { Part = part };
        }

        // A database keeps its name in the project when it gets replicas, which move it into a generated component.
        if (spec is { Kind: MemberKind.Database, Parts: [var database] })
        {
            var text = $"{database.Name}.{NamespaceName.Local(spec.ProjectName)}{Suffix}";
            var name = Create(state, text, AddressKeys.Part(spec.Name, database.Name), spec);
            yield return name is null ? null : name with { Part = database };
        }

        yield return Create(state, $"followers.{domain}", AddressKeys.Followers(spec.Name), spec);
        foreach (var route in spec.Routes.Where(route => route.IsPrivate))
        {
            var key = route.ToFollowers ? AddressKeys.Followers(spec.Name) : AddressKeys.Component(spec.Name);
            yield return Create(state, route.Host, key, spec);
        }

        foreach (var assignment in state.Running.Assignments.ForComponent(spec.Name).Where(item => item.Instance.Copy == 0))
        {
            var text = string.Create(CultureInfo.InvariantCulture, $"{assignment.Instance.Ordinal}.{domain}");
            var name = Create(state, text, AddressKeys.Instance(assignment.Instance), spec);
            yield return name is null ? null : name with { IsInstance = true };
        }
    }

    private static IEnumerable<string> ShortNamesOf(ProcessSpec process) =>
        process.Names.Prepend(NamespaceName.Local(process.Name)).Where(Names.IsName);

    private static NetworkName? Create(ClusterState state, string name, string key, ComponentSpec spec) =>
        state.AddressOf(key) is { } address ? new NetworkName(name.ToLowerInvariant(), address, spec) : null;

    private static List<NetworkName> Distinct(IEnumerable<NetworkName?> names) =>
        [.. names.OfType<NetworkName>().DistinctBy(name => name.Name, StringComparer.Ordinal)];
}

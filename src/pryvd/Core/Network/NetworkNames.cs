using System.Globalization;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;

namespace Pryvd.Network;

/// <summary>A host name in the private network.</summary>
/// <param name="Spec">The component that the name resolves to.</param>
public sealed record NetworkName(string Name, Ipv4 Address, ComponentSpec Spec)
{
    /// <summary>
    /// The component's service (part) that the host name resolves to, or null if the name refers to the whole component.
    /// </summary>
    public ComponentSpec? Part { get; init; }

    /// <summary>Whether the host name resolves to one specific instance.</summary>
    public bool IsInstance { get; init; }
}

/// <summary>Lists the host names of the private network. If a name is defined twice, the first definition wins.</summary>
public static class NetworkNames
{
    private const string Suffix = ".internal";

    /// <summary>Returns the host names that can be resolved throughout the cluster.</summary>
    public static IReadOnlyList<NetworkName> All(ClusterState state)
    {
        var specs = state.Running.Components.Values.Select(component => component.Spec).ToList();
        var components = specs.Select(spec => Create(state, spec.Name + Suffix, AddressKeys.Component(spec.Name), spec));
        return Distinct(components.Concat(specs.SelectMany(spec => FurtherNames(state, spec))));
    }

    /// <summary>
    /// Returns the short host names by which a container reaches other components' programs on a shared network.
    /// </summary>
    /// <param name="part">The name of the service (part) that the container runs, or an empty string.</param>
    public static IReadOnlyList<NetworkName> Aliases(ClusterState state, string component, string part)
    {
        if (state.Running.Components.GetValueOrDefault(component)?.Spec is not { } own)
        {
            return [];
        }

        // A container that is not one of the component's services, such as the one for the 'release' hook, joins the networks of
        // all services.
        var found = own.PartProcesses.FirstOrDefault(item => item.Name == StandIns.OwnerOf(part)).Part;
        var processes = found is null ? own.ProcessSpecs : [found];
        var networks = processes.SelectMany(process => NetworksOf(own, process)).ToHashSet(StringComparer.Ordinal);
        var ownHosts = processes
            .SelectMany(process => process.Container.GetValueOrDefault("extra_hosts", []))
            .Select(entry => entry.Split(':', '=')[0]);
        var taken = own.Parts.SelectMany(ShortNamesOf).Concat(ownHosts).ToHashSet(StringComparer.OrdinalIgnoreCase);
        return Distinct(
            from other in state.Running.Components.Values
            where other.Name != component
            from target in other.Spec.ProcessSpecs
            where networks.Overlaps(NetworksOf(other.Spec, target))
            orderby other.Name == own.Owner descending
            let key = other.Spec.Parts.Count > 0 ? AddressKeys.Part(other.Name, target.Name) : AddressKeys.Component(other.Name)
            from name in ShortNamesOf(target)
            where !taken.Contains(name)
            select Create(state, name, key, other.Spec)
        );
    }

    /// <summary>
    /// Returns the container networks that a process joins. As in compose, all processes of a project share the project's default
    /// network.
    /// </summary>
    private static IEnumerable<string> NetworksOf(ComponentSpec spec, ComponentSpec process) =>
        process.Networks.Append($"{(spec.Owner.Length > 0 ? spec.Owner : spec.Name)}_default");

    private static IEnumerable<NetworkName?> FurtherNames(ClusterState state, ComponentSpec spec)
    {
        var domain = spec.Name + Suffix;
        foreach (var part in spec.Parts)
        {
            var name = Create(state, $"{part.Name}.{domain}", AddressKeys.Part(spec.Name, part.Name), spec);
            yield return name is null ? null : name with { Part = part };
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

    private static IEnumerable<string> ShortNamesOf(ComponentSpec process) =>
        process.Names.Prepend(process.Name).Where(Names.IsName);

    private static NetworkName? Create(ClusterState state, string name, string key, ComponentSpec spec) =>
        state.AddressOf(key) is { } address ? new NetworkName(name.ToLowerInvariant(), address, spec) : null;

    private static List<NetworkName> Distinct(IEnumerable<NetworkName?> names) =>
        [.. names.OfType<NetworkName>().DistinctBy(name => name.Name, StringComparer.Ordinal)];
}

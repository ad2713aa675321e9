using System.Globalization;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Converts the networks of a compose project. In pryvd all services of the project share one subnet, in which the firewall
/// keeps them apart. Fixed IP addresses can therefore be preserved for only one of the compose networks.
/// </summary>
/// <param name="project">The project name, with which the names of its own networks start.</param>
/// <param name="networks">The compose file's top-level 'networks' section.</param>
/// <param name="members">The services that have no special network mode.</param>
internal sealed class ProjectNetworks(
    string project,
    ComposeSection networks,
    IReadOnlyList<Service> members,
    ComposeEnvironment environment
)
{
    private const string Default = "default";

    private static readonly string[] AddressKeys = ["ipv4_address", "ipv6_address", "mac_address", "link_local_ips"];

    private readonly List<PartSpec> _deployed =
    [
        .. environment
            .Versions.Take(1)
            .SelectMany(spec => spec.WithAllParts().Parts)
            .Where(Model.Networking.AddressKeys.HasOwnNetwork),
    ];

    private IReadOnlyList<(Service Service, string Network, string Address)> Fixed =>
        field ??= [
            .. members
                .SelectMany(service =>
                    SettingsOf(service).Select(network => (service, network.Name, network.Settings.Text("ipv4_address") ?? ""))
                )
                .Where(item => item.Item3.Length > 0),
        ];

    /// <summary>The compose network with the most fixed IP addresses, and its subnet; null if there is none.</summary>
    private (string Name, string Range)? Main =>
        Fixed
            .GroupBy(item => item.Network)
            .OrderByDescending(same => same.Count())
            .Select(same => (same.Key, Range: RangeOf(same.Key, same.First().Address)))
            .Where(same => same.Range is not null)
            .Select(same => ((string, string)?)(same.Key, same.Range!))
            .FirstOrDefault();

    /// <summary>Returns a service's fixed address in component file syntax, or null if the node assigns the address.</summary>
    public string? AddressOf(Service service)
    {
        string? own = null;
        foreach (var (_, network, address) in Fixed.Where(item => item.Service == service))
        {
            var text = Main is { } main && main.Name == network ? $"{address}/{main.Range.Split('/')[1]}" : "";
            if (PartAddress.Parse(text)?.Network == Main?.Range && text.Length > 0)
            {
                own = text;
            }
            else
            {
                service.Keys.AddNote(
                    "networks",
                    $"{Model.Clip.To(address, 64)} is left out: all containers of the instance share one network, "
                        + $"{(Main is { } range ? $"with the addresses of '{range.Name}'" : "and the file does not give its range ('subnet')")}; "
                        + $"use the service name '{service.Name}' where other services use this address"
                );
            }
        }

        foreach (var (network, settings) in SettingsOf(service))
        {
            AddressKeys
                .Skip(1)
                .Where(key => settings.Peek(key) is not null)
                .ToList()
                .ForEach(key =>
                    service.Keys.AddNote(
                        "networks",
                        $"{key} of '{service.Name}' in '{network}' is left out; the engine assigns the address"
                    )
                );
        }

        return own;
    }

    /// <summary>
    /// Whether the service gets the networks of the file. A deployed service that is reachable without them stays so until a
    /// person agrees, and so does a service that joins such a project.
    /// </summary>
    public bool IsIsolated(Service service)
    {
        if (!environment.CanIsolate || !members.Contains(service))
        {
            return false;
        }

        return environment.MayClosePorts
            || (
                _deployed.Find(part => part.Name == service.Name)?.IsIsolated
                ?? (_deployed.Count == 0 || _deployed.Exists(part => part.IsIsolated))
            );
    }

    public bool IsInternal(Service service) => NamesOf(service).All(IsInternal);

    /// <summary>A service that is not isolated lists only the networks that are meant for other projects.</summary>
    public void Write(Service service, ComponentFileWriter component)
    {
        void AddAny(string key, IEnumerable<string> names)
        {
            if (names.Distinct().ToList() is [_, ..] list)
            {
                component.Add(key, list);
            }
        }

        var names = members.Contains(service) ? NamesOf(service) : [];
        if (!IsIsolated(service))
        {
            AddAny("networks", names.Select(SharedNameOf).OfType<string>());
            return;
        }

        component.Add("isolated", true);
        AddAny("networks", names is [Default] && SharedNameOf(Default) is null ? [] : names.Select(FullNameOf));
        AddAny("internal_networks", names.Where(IsInternal).Select(FullNameOf));
    }

    private bool IsInternal(string network) => networks.Child(network).IsTrue("internal");

    private string FullNameOf(string network) => SharedNameOf(network) ?? $"{project}_{network}";

    /// <summary>Returns the lowest MTU of the service's networks, or null if none has one.</summary>
    public int? MtuOf(Service service) => members.Contains(service) ? NamesOf(service).Min(MtuOf) : null;

    private int? MtuOf(string network) =>
        int.TryParse(MtuTextOf(network), CultureInfo.InvariantCulture, out var mtu)
        && mtu is >= SpecLimits.MinMtu and <= SpecLimits.MaxMtu
            ? mtu
            : null;

    private string? MtuTextOf(string network) =>
        networks.Child(network).Child("driver_opts").Text("com.docker.network.driver.mtu");

    private string? SharedNameOf(string network)
    {
        var definition = networks.Child(network);
        var isExternal = definition.IsTrue("external") || definition.Peek("external") is YamlMap;
        return definition.Text("name") ?? definition.Child("external").Text("name") ?? (isExternal ? network : null);
    }

    /// <summary>
    /// Tells the user how the single network that the services share in pryvd differs from the compose networks.
    /// </summary>
    public void AddNotes(ComposeSection document)
    {
        if (!members.All(IsIsolated))
        {
            NoteMissingIsolation(document);
        }

        foreach (var name in members.SelectMany(NamesOf).Distinct(StringComparer.Ordinal))
        {
            var definition = networks.Child(name);
            var reason = "";
            if (definition.IsTrue("external") || definition.Peek("external") is YamlMap)
            {
                reason =
                    "is shared with other projects. They can reach each other by name only if all of them run in pryvd "
                    + "and the private network is on";
            }
            else if (definition.Text("driver") is "macvlan" or "ipvlan")
            {
                reason =
                    "gives containers addresses on the host's network. In pryvd their published ports are open on the "
                    + "node's addresses";
            }
            else if (definition.IsTrue("enable_ipv6"))
            {
                reason = "uses IPv6, but the instance's network does not. The containers are reachable at the node's addresses";
            }
            else if (MtuTextOf(name) is { } mtu && MtuOf(name) is null)
            {
                reason =
                    $"has an MTU of {Model.Clip.To(mtu, 16)}, which is left out; write a number "
                    + $"from {SpecLimits.MinMtu} to {SpecLimits.MaxMtu}";
            }

            if (reason.Length > 0)
            {
                networks.AddNote(name, $"the network '{name}' {reason}");
            }
        }
    }

    private void NoteMissingIsolation(ComposeSection document)
    {
        if (environment.CanIsolate)
        {
            document.AddNote(
                "networks",
                "the networks of the file are not enforced yet, so other projects reach the unpublished ports. 'pryvd up' on a "
                    + "terminal shows which connections would close, and asks. A deploy with --close-ports closes them"
            );
            return;
        }

        const string remedy = "Deploy the compose file itself with 'pryvd up', or set 'isolated' in the parts";
        var apart =
            from item in members.Index()
            from other in members.Skip(item.Index + 1)
            where !NamesOf(item.Item).Intersect(NamesOf(other)).Any()
            select $"{item.Item.Name} and {other.Name}";
        if (apart.FirstOrDefault() is { } pair)
        {
            document.AddNote("networks", $"services without a common network, such as {pair}, can reach each other. {remedy}");
        }

        if (members.Where(IsInternal).Select(service => service.Name).ToList() is [_, ..] confined)
        {
            document.AddNote(
                "networks",
                $"{string.Join(", ", confined)} can make outgoing connections despite 'internal: true'. {remedy}"
            );
        }
    }

    /// <summary>
    /// Returns the subnet of a network that contains the address, or null if the compose file defines no such subnet.
    /// </summary>
    private string? RangeOf(string network, string address) =>
        networks
            .Child(network)
            .Child("ipam")
            .Items("config")
            .OfType<YamlMap>()
            .Select(config => PartAddress.NormalizeRange(networks.Wrap(config).Text("subnet") ?? ""))
            .FirstOrDefault(range =>
                range is not null && PartAddress.Parse($"{address}/{range.Split('/')[1]}")?.Network == range
            );

    private static IEnumerable<(string Name, ComposeSection Settings)> SettingsOf(Service service) =>
        ((service.Keys.Peek("networks") as YamlMap)?.Entries ?? [])
            .Where(entry => entry.Value is YamlMap)
            .Select(entry => (entry.Key.Value, service.Keys.Wrap((YamlMap)entry.Value)));

    public static IReadOnlyList<string> NamesOf(Service service) =>
        service.Keys.Peek("networks") switch
        {
            YamlMap { Entries.Count: > 0 } map => [.. map.Entries.Select(entry => entry.Key.Value)],
            YamlList { Items.Count: > 0 } list => [.. list.Items.Select(service.Keys.Fill)],
            _ => [Default],
        };
}

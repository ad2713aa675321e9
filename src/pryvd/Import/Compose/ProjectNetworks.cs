using System.Globalization;
using Pryvd.Model.Components;
using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Converts the networks of a compose project. In pryvd all services of the project share one network, so fixed IP addresses can
/// be preserved for only one of the compose networks.
/// </summary>
/// <param name="networks">The compose file's top-level 'networks' section.</param>
/// <param name="members">The services that have no special network mode.</param>
internal sealed class ProjectNetworks(ComposeSection networks, IReadOnlyList<Service> members)
{
    private static readonly string[] AddressKeys = ["ipv4_address", "ipv6_address", "mac_address", "link_local_ips"];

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
    /// Returns the service's networks that other compose projects can join. These are the external networks and the networks with
    /// an explicit name.
    /// </summary>
    public IReadOnlyList<string> SharedNetworksOf(Service service) =>
        members.Contains(service) ? [.. NamesOf(service).Select(SharedNameOf).OfType<string>().Distinct()] : [];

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
        var known = members.Select(service => (service.Name, Networks: NamesOf(service))).ToList();
        var apart = known
            .SelectMany(
                (one, i) =>
                    known
                        .Skip(i + 1)
                        .Where(other => !one.Networks.Intersect(other.Networks).Any())
                        .Select(other => $"{one.Name} and {other.Name}")
            )
            .FirstOrDefault();
        if (apart is not null)
        {
            document.AddNote(
                "networks",
                "all containers of the instance share one network, so services without a common network in compose, "
                    + $"such as {apart}, can reach each other in pryvd"
            );
        }

        var internalOnly = known
            .Where(member => member.Networks.All(network => networks.Child(network).IsTrue("internal")))
            .Select(member => member.Name)
            .ToList();
        if (internalOnly.Count > 0)
        {
            document.AddNote(
                "networks",
                $"{string.Join(", ", internalOnly)} cannot be reached from outside in pryvd either, but can make "
                    + "outgoing connections. In compose, 'internal: true' forbids them"
            );
        }

        foreach (var name in known.SelectMany(member => member.Networks).Distinct(StringComparer.Ordinal))
        {
            var definition = networks.Child(name);
            var reason = "";
            if (definition.IsTrue("external") || definition.Peek("external") is YamlMap)
            {
                reason =
                    "is shared with other projects. They can reach each other by name only if all of them run in pryvd "
                    + "and the private network is on ('pryvd network enable')";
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
            _ => ["default"],
        };
}

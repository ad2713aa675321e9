using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;
using Pryv.Internal.V1;
using Pryvd.Model.Components;

namespace Pryvd.Guard.Containers;

/// <summary>Adds the network settings to a container's create request.</summary>
internal static class NetworkSettings
{
    /// <summary>Ends the container name and the host name of a container in its part's alternate slot.</summary>
    public const string AlternateSuffix = "-alt";

    /// <summary>
    /// The host name that containers use to reach the host in Docker Desktop. Programs expect this name with other engines too.
    /// </summary>
    private const string HostAlias = "host.docker.internal";

    private const string None = "none";

    /// <param name="body">The create request.</param>
    /// <param name="network">The instance's network, or null for the host network.</param>
    /// <param name="name">The name of the instance's network. Its containers are named NETWORK-SERVICE.</param>
    public static void Add(JsonObject body, GuardContainerOrder request, InstanceNetwork? network, string name)
    {
        var host = (JsonObject)body["HostConfig"]!;
        if (network is null || request.Network is not { } requested)
        {
            host["NetworkMode"] = request.Order.Isolation is null ? "host" : None;
        }
        else if (requested.Of.Length > 0)
        {
            host["NetworkMode"] = requested.Of == None ? None : $"container:{name}-{requested.Of}";
        }
        else
        {
            Join(body, host, request, network.Ensure(requested, request.Order.Component));
        }
    }

    /// <summary>Returns the address that a create request gives to its container, or an empty string.</summary>
    public static string AddressIn(byte[] body) =>
        $"{JsonNode.Parse(body)!["NetworkingConfig"]?["EndpointsConfig"]![0]!["IPAMConfig"]!["IPv4Address"]}";

    /// <summary>
    /// Removes generated hosts entries for names that the component defines itself. The first entry in a hosts file wins, but as
    /// in compose the component's entry must take precedence.
    /// </summary>
    /// <param name="body">
    /// The request that creates the container, including the generated hosts entries for the instance's containers.
    /// </param>
    /// <param name="settings">The container settings that the component file passes directly to the container engine.</param>
    public static void RemoveOverriddenHosts(JsonObject body, JsonObject settings)
    {
        if (settings["HostConfig"]?["ExtraHosts"] is JsonArray own && body["HostConfig"]!["ExtraHosts"] is JsonArray names)
        {
            var overridden = own.Select(NameOf).ToList();
            body["HostConfig"]!["ExtraHosts"] = new JsonArray([
                .. names.Where(name => !overridden.Contains(NameOf(name))).Select(name => name!.DeepClone()),
            ]);
        }

        static string NameOf(JsonNode? host) => host!.GetValue<string>().Split(':')[0];
    }

    private static void Join(
        JsonObject body,
        JsonObject host,
        GuardContainerOrder request,
        (string Name, IReadOnlyDictionary<string, string> Parts, string Node) addresses
    )
    {
        var (part, ports) = (request.Order.Part, request.Network.Ports);
        IEnumerable<string> NamesOf(string owner) =>
            request.Network.Names.Where(name => name.Value == owner).Select(name => name.Key).Prepend(owner);
        var isStandIn = StandIns.OwnerOf(part) != part;
        body["Hostname"] = request.Order.Slot == GuardSlot.Alternate ? part + AlternateSuffix : part;
        host["NetworkMode"] = addresses.Name;
        host["ExtraHosts"] = new JsonArray([
            .. addresses.Parts.Select(item => (JsonNode)$"{item.Key}:{item.Value}"),
            .. request
                .Network.Names.Where(name => addresses.Parts.ContainsKey(name.Value))
                .Select(name => (JsonNode)$"{name.Key}:{addresses.Parts[name.Value]}"),
            .. request.Network.Copies.SelectMany(copy =>
                NamesOf(copy.Value).Select(name => (JsonNode)$"{name}:{addresses.Parts[copy.Key]}")
            ),
            .. request.Network.Programs.Select(program =>
                (JsonNode)$"{program}:{(request.Network.Node.Length > 0 ? request.Network.Node : addresses.Node)}"
            ),
            $"{HostAlias}:{addresses.Node}",
        ]);
        body["NetworkingConfig"] = new JsonObject
        {
            ["EndpointsConfig"] = new JsonObject
            {
                [addresses.Name] = new JsonObject
                {
                    ["Aliases"] = new JsonArray([.. (isStandIn ? [part] : NamesOf(part)).Select(name => (JsonNode)name)]),
                    ["IPAMConfig"] = new JsonObject { ["IPv4Address"] = addresses.Parts[part] },
                    ["MacAddress"] = MacAddressOf(addresses.Parts[part]),
                },
            },
        };
        body["ExposedPorts"] = new JsonObject(
            ports
                .DistinctBy(ContainerPortOf)
                .Select(port => KeyValuePair.Create(ContainerPortOf(port), (JsonNode?)new JsonObject()))
        );
        host["PortBindings"] = new JsonObject(
            ports
                .GroupBy(ContainerPortOf)
                .Select(port => KeyValuePair.Create(port.Key, (JsonNode?)new JsonArray([.. port.Select(Binding)])))
        );
    }

    /// <summary>
    /// Derives a stable MAC address from the IP address. With a new MAC after each restart, other containers would keep sending
    /// to the old MAC for half a minute. Docker handles this itself, but podman does not.
    /// </summary>
    private static string MacAddressOf(string address) =>
        $"02:42:{string.Join(':', IPAddress.Parse(address).GetAddressBytes().Select(part => part.ToString("x2", CultureInfo.InvariantCulture)))}";

    private static string ContainerPortOf(GuardPublished port) =>
        string.Create(CultureInfo.InvariantCulture, $"{port.Inside}/{port.Protocol}");

    private static JsonNode Binding(GuardPublished port) =>
        new JsonObject { ["HostIp"] = port.Host, ["HostPort"] = port.Node.ToString(CultureInfo.InvariantCulture) };
}

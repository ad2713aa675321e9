using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;
using Pryv.Internal.V1;

namespace Pryvd.Guard.Containers;

/// <summary>Adds the network settings to a container's create request.</summary>
internal static class NetworkOrders
{
    /// <summary>The name under which Docker Desktop containers reach the host. Programs expect it elsewhere too.</summary>
    private const string Machine = "host.docker.internal";

    private const string None = "none";

    /// <param name="body">The create request.</param>
    /// <param name="network">The instance's network, or null for the host network.</param>
    /// <param name="name">The name of that network. The container of each part is named NAME-PART.</param>
    public static void Add(JsonObject body, GuardContainerOrder order, InstanceNetwork? network, string name)
    {
        var host = (JsonObject)body["HostConfig"]!;
        if (network is null || order.Network is not { } asked)
        {
            host["NetworkMode"] = "host";
        }
        else if (asked.Of.Length > 0)
        {
            host["NetworkMode"] = asked.Of == None ? None : $"container:{name}-{asked.Of}";
        }
        else
        {
            Join(body, host, order, network.Make(asked, order.Order.Component));
        }
    }

    /// <summary>
    /// Removes generated host entries for names that the component maps itself, as compose does, because the first entry in a
    /// container's hosts file wins.
    /// </summary>
    /// <param name="body">The create request, with the host entries of the parts.</param>
    /// <param name="settings">The component's own engine settings.</param>
    public static void LeaveNames(JsonObject body, JsonObject settings)
    {
        if (settings["HostConfig"]?["ExtraHosts"] is JsonArray own && body["HostConfig"]!["ExtraHosts"] is JsonArray names)
        {
            var given = own.Select(NameOf).ToList();
            body["HostConfig"]!["ExtraHosts"] = new JsonArray([.. names.Where(name => !given.Contains(NameOf(name))).Select(name => name!.DeepClone())]);
        }

        static string NameOf(JsonNode? host) => host!.GetValue<string>().Split(':')[0];
    }

    private static void Join(JsonObject body, JsonObject host, GuardContainerOrder order, (string Name, IReadOnlyDictionary<string, string> Parts, string Node) addresses)
    {
        var (part, ports) = (order.Order.Part, order.Network.Ports);
        body["Hostname"] = part;
        host["NetworkMode"] = addresses.Name;
        host["ExtraHosts"] = new JsonArray([
            .. addresses.Parts.Select(item => (JsonNode)$"{item.Key}:{item.Value}"),
            .. order.Network.Names.Where(name => addresses.Parts.ContainsKey(name.Value)).Select(name => (JsonNode)$"{name.Key}:{addresses.Parts[name.Value]}"),
            .. order.Network.Programs.Select(program => (JsonNode)$"{program}:{(order.Network.Node.Length > 0 ? order.Network.Node : addresses.Node)}"),
            $"{Machine}:{addresses.Node}"]);
        body["NetworkingConfig"] = new JsonObject
        {
            ["EndpointsConfig"] = new JsonObject
            {
                [addresses.Name] = new JsonObject { ["Aliases"] = new JsonArray(part), ["IPAMConfig"] = new JsonObject { ["IPv4Address"] = addresses.Parts[part] }, ["MacAddress"] = LinkOf(addresses.Parts[part]) },
            },
        };
        body["ExposedPorts"] = new JsonObject(ports.DistinctBy(Inside).Select(port => KeyValuePair.Create(Inside(port), (JsonNode?)new JsonObject())));
        host["PortBindings"] = new JsonObject(ports.GroupBy(Inside).Select(port => KeyValuePair.Create(port.Key, (JsonNode?)new JsonArray([.. port.Select(Binding)]))));
    }

    /// <summary>
    /// Derives a stable MAC address. Otherwise other containers would keep sending to the previous container's MAC for half a
    /// minute. Docker handles this itself, but podman does not.
    /// </summary>
    private static string LinkOf(string address) => $"02:42:{string.Join(':', IPAddress.Parse(address).GetAddressBytes().Select(part => part.ToString("x2", CultureInfo.InvariantCulture)))}";

    private static string Inside(GuardPublished port) => string.Create(CultureInfo.InvariantCulture, $"{port.Inside}/{port.Protocol}");

    private static JsonNode Binding(GuardPublished port) => new JsonObject { ["HostIp"] = port.Host, ["HostPort"] = port.Node.ToString(CultureInfo.InvariantCulture) };
}

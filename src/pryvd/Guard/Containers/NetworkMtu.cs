using System.Globalization;
using System.Text.Json;

namespace Pryvd.Guard.Containers;

/// <summary>
/// Chooses the MTU of a container network. The engines give a new network 1,500 bytes, even if the machine's uplink carries less
/// or docker's own 'mtu' is lower. Large packets to the outside then get lost.
/// </summary>
internal static class NetworkMtu
{
    public const string Option = "com.docker.network.driver.mtu";

    private const int EthernetMtu = 1_500;

    /// <summary>Returns the requested MTU or a reduced one of the node, whichever is lower. Null if there is neither.</summary>
    public static int? Choose(Engine engine, int requested) =>
        new[] { requested > 0 ? requested : null, FindReduced(engine) }.Min();

    /// <summary>Returns the MTU of docker's default bridge or of a default route, whichever is lower. Null if neither is reduced.</summary>
    private static int? FindReduced(Engine engine) =>
        DefaultRouteInterfaces(File.ReadLines("/proc/net/route"))
            .Select(name => $"/sys/class/net/{name}/mtu")
            .Where(File.Exists)
            .Select(File.ReadAllText)
            .Append(ReadDefaultBridgeMtu(engine))
            .Select(text => int.TryParse(text, CultureInfo.InvariantCulture, out var mtu) ? mtu : (int?)null)
            .Where(mtu => mtu is > 0 and < EthernetMtu)
            .Min();

    /// <param name="routes">The lines of /proc/net/route.</param>
    internal static IEnumerable<string> DefaultRouteInterfaces(IEnumerable<string> routes) =>
        from line in routes
        let columns = line.Split('\t')
        where columns is [_, "00000000", _, _, _, _, _, "00000000", ..]
        select columns[0];

    /// <summary>podman has no such option. It would inspect all containers for the answer, which delays a failover.</summary>
    private static string? ReadDefaultBridgeMtu(Engine engine) =>
        !engine.IsPodman()
        && engine.Find("/networks/bridge") is { } bridge
        && bridge.TryGetProperty("Options", out var options)
        && options.ValueKind == JsonValueKind.Object
        && options.TryGetProperty(Option, out var mtu)
            ? mtu.GetString()
            : null;
}

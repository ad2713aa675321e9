using Pryvd.Hosting;

namespace Pryvd.Dev;

/// <summary>The loopback addresses of a development cluster.</summary>
/// <param name="Network">The first three numbers of each address. The fourth is the number of the node.</param>
internal sealed record DevAddresses(string Network, int PeerPort, int HttpPort)
{
    public static DevAddresses Default { get; } = new("127.0.0", 7411, DaemonOptions.DefaultHttpPort);

    /// <summary>Returns addresses that are free beside an installed daemon, 'pryvd dev' and other demos.</summary>
    public static DevAddresses CreateRandom() => new($"127.{Random.Shared.Next(1, 255)}.{Random.Shared.Next(255)}", 7421, 7422);

    public string PeerOf(int node) => $"{Network}.{node}:{PeerPort}";

    public string HttpOf(int node) => $"{Network}.{node}:{HttpPort}";
}

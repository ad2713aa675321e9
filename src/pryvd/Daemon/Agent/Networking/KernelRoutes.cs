using System.Buffers.Binary;
using System.Globalization;
using Pryvd.Model.Networking;
using Pryvd.Network;

namespace Pryvd.Agent.Networking;

/// <summary>The IPv4 routes of this machine at one moment.</summary>
internal sealed class KernelRoutes
{
    private readonly ILookup<(Ipv4 Destination, Ipv4 Mask), string> _interfaces = File.ReadLines("/proc/net/route")
        .Skip(1)
        .Select(line => line.Split('\t'))
        .ToLookup(fields => (Parse(fields[1]), Parse(fields[7])), fields => fields[0]);

    /// <summary>Returns the bridge of a container's network, or null if the engine has removed it.</summary>
    public string? BridgeOf(ContainerEndpoint container)
    {
        var mask = ~(uint.MaxValue >> container.PrefixBits);
        return _interfaces[(new Ipv4(container.Address.Value & mask), new Ipv4(mask))].FirstOrDefault();
    }

    /// <summary>The kernel prints each address as a number in the machine's byte order.</summary>
    private static Ipv4 Parse(string digits)
    {
        var number = uint.Parse(digits, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
        return new Ipv4(BinaryPrimitives.ReadUInt32BigEndian(BitConverter.GetBytes(number)));
    }
}

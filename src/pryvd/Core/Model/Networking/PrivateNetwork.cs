using Pryvd.Model.Components;

namespace Pryvd.Model.Networking;

/// <summary>The settings of a cluster's private network.</summary>
/// <param name="First">
/// The first address of the network's range. The lower half of the range is for nodes and containers, and the upper half is for
/// the stable addresses of components.
/// </param>
/// <param name="Port">The UDP port of WireGuard on every node.</param>
public sealed record PrivateNetwork(Ipv4 First, int Port, int Mtu)
{
    public const int PrefixBits = 16;
    public const int HalfSize = 1 << 15;
    public const int DefaultPort = 7411;

    /// <summary>The default MTU. It leaves room for WireGuard over IPv6 on cloud networks with an MTU of 1,460 bytes.</summary>
    public const int DefaultMtu = 1380;

    internal const int MinMtu = 1000;
    private const int MaxMtu = 9000;

    private static readonly (string First, int Bits)[] PrivateBlocks =
    [
        ("10.0.0.0", 8),
        ("172.16.0.0", 12),
        ("192.168.0.0", 16),
        ("100.64.0.0", 10),
        ("198.18.0.0", 15),
    ];

    public string Range => $"{First}/{PrefixBits}";

    /// <summary>The upper half of the address range, used for the stable addresses of components, in CIDR notation.</summary>
    public string ServiceRange => $"{At(HalfSize)}/{PrefixBits + 1}";

    /// <summary>A special address through which a node reaches its own instances as if they were on another node.</summary>
    public Ipv4 Mirror => At(1);

    public Ipv4 At(int offset) => new(First.Value + (uint)offset);

    public bool Contains(Ipv4 address) => First.SharesPrefix(address, PrefixBits);

    /// <summary>Returns the first address of a range such as 10.74.0.0/16, or null if the range cannot be used.</summary>
    public static Ipv4? ParseRange(string range) =>
        range.Split('/') is [var text, "16"] && Ipv4.Parse(text) is { } first && (ushort)first.Value == 0 && IsPrivate(first)
            ? first
            : null;

    /// <summary>Whether the address is in a private range that is not routed on the internet.</summary>
    public static bool IsPrivate(Ipv4 address) =>
        PrivateBlocks.Any(block => address.SharesPrefix(Ipv4.Parse(block.First)!.Value, block.Bits));

    /// <summary>Returns an error message if the settings are invalid, otherwise null.</summary>
    public static string? Validate(string range, int port, int mtu)
    {
        if (ParseRange(range) is null)
        {
            return $"'{Clip.To(range, 64)}' cannot be the range of the network; use a private /16, such as 10.74.0.0/16";
        }

        if (port is < 1 or > ushort.MaxValue)
        {
            return $"{port} is not a valid port; use a number from 1 to {ushort.MaxValue}";
        }

        return mtu is < MinMtu or > MaxMtu ? $"{mtu} is not a valid MTU; use a number from {MinMtu} to {MaxMtu}" : null;
    }

    /// <summary>Whether the text is a WireGuard key: 32 bytes in canonical base64.</summary>
    public static bool IsKey(string text)
    {
        Span<byte> bytes = stackalloc byte[32];
        return Convert.TryFromBase64String(text, bytes, out var length)
            && length == bytes.Length
            && Convert.ToBase64String(bytes) == text;
    }

    /// <summary>
    /// Whether a component must listen on the node's private IPv4 address. This is needed if the node's usual address is IPv6,
    /// because the kernel cannot forward IPv4 traffic to it. A component with a public port keeps the usual address.
    /// </summary>
    /// <param name="host">The node's usual address.</param>
    public static bool ListensOnPrivateAddress(ComponentSpec spec, string host) =>
        host.Contains(':', StringComparison.Ordinal)
        && spec.Ports.Any(port => port.Inside is null)
        && !spec.Ports.Any(port => port.IsPublic);
}

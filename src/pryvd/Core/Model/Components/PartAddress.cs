using System.Globalization;

namespace Pryvd.Model.Components;

/// <summary>A container's fixed IP address in the network that it shares with the other containers of its instance.</summary>
/// <param name="Address">For example 172.20.0.5.</param>
/// <param name="Network">The network in CIDR notation, for example 172.20.0.0/24.</param>
public sealed record PartAddress(string Address, string Network)
{
    private const int MinPrefixLength = 8;
    private const int MaxPrefixLength = 30;
    private const int Bits = 32;

    /// <summary>
    /// Parses an IPv4 address with a prefix length. Returns null if it is invalid, or is the network or broadcast address.
    /// </summary>
    public static PartAddress? Parse(string text)
    {
        if (
            text.Split('/') is not [var address, var length]
            || ParseIPv4(address) is not { } own
            || !TryPrefix(length, out var prefix)
        )
        {
            return null;
        }

        var first = NetworkAddress(own, prefix);
        return own == first || own == (first | (uint.MaxValue >> prefix))
            ? null
            : new PartAddress(address, FormatRange(first, prefix));
    }

    /// <summary>Returns the canonical form of a CIDR range, or null if it is invalid.</summary>
    public static string? NormalizeRange(string text) =>
        text.Split('/') is [var address, var length] && ParseIPv4(address) is { } own && TryPrefix(length, out var prefix)
            ? FormatRange(NetworkAddress(own, prefix), prefix)
            : null;

    /// <summary>Returns an IPv4 address as a number, or null if it is invalid.</summary>
    public static uint? ParseIPv4(string address)
    {
        var octets = address
            .Split('.')
            .Select(octet =>
                byte.TryParse(octet, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
                && (octet.Length == 1 || octet[0] != '0')
                    ? number
                    : (uint?)null
            )
            .ToList();
        return octets is [{ } one, { } two, { } three, { } four] ? (one << 24) | (two << 16) | (three << 8) | four : null;
    }

    private static bool TryPrefix(string text, out int prefix) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out prefix)
        && prefix is >= MinPrefixLength and <= MaxPrefixLength;

    private static uint NetworkAddress(uint address, int prefix) => address & (uint.MaxValue << (Bits - prefix));

    private static string FormatRange(uint first, int prefix) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{first >> 24}.{(byte)(first >> 16)}.{(byte)(first >> 8)}.{(byte)first}/{prefix}"
        );
}

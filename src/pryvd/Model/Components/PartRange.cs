using System.Globalization;

namespace Pryvd.Model.Components;

/// <summary>A fixed address in the network that the containers of an instance share.</summary>
/// <param name="Address">For example 172.20.0.5.</param>
/// <param name="Network">The network in CIDR notation, for example 172.20.0.0/24.</param>
public sealed record PartRange(string Address, string Network)
{
    private const int ShortestPrefix = 8;
    private const int LongestPrefix = 30;
    private const int Bits = 32;

    /// <summary>
    /// Parses an IPv4 address with a prefix length. Returns null if it is invalid, or is the network or broadcast address.
    /// </summary>
    public static PartRange? Of(string text)
    {
        if (text.Split('/') is not [var address, var length] || NumberOf(address) is not { } own || !TryPrefix(length, out var prefix))
        {
            return null;
        }

        var first = FirstOf(own, prefix);
        return own == first || own == (first | (uint.MaxValue >> prefix)) ? null : new PartRange(address, TextOf(first, prefix));
    }

    /// <summary>Returns the canonical form of a CIDR range, or null if it is invalid.</summary>
    public static string? RangeOf(string text) =>
        text.Split('/') is [var address, var length] && NumberOf(address) is { } own && TryPrefix(length, out var prefix) ? TextOf(FirstOf(own, prefix), prefix) : null;

    /// <summary>Returns an IPv4 address as a number, or null if it is invalid.</summary>
    public static uint? NumberOf(string address)
    {
        var parts = address.Split('.').Select(part => byte.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && (part.Length == 1 || part[0] != '0') ? number : (uint?)null).ToList();
        return parts is [{ } one, { } two, { } three, { } four] ? (one << 24) | (two << 16) | (three << 8) | four : null;
    }

    private static bool TryPrefix(string text, out int prefix) => int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out prefix) && prefix is >= ShortestPrefix and <= LongestPrefix;

    private static uint FirstOf(uint address, int prefix) => address & (uint.MaxValue << (Bits - prefix));

    private static string TextOf(uint first, int prefix) => string.Create(CultureInfo.InvariantCulture, $"{first >> 24}.{(byte)(first >> 16)}.{(byte)(first >> 8)}.{(byte)first}/{prefix}");
}

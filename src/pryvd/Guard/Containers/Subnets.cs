using System.Buffers.Binary;
using System.Net;

namespace Pryvd.Guard.Containers;

/// <summary>Divides the large IPv4 subnets that docker hands out (blocks) into subnets for single instances.</summary>
internal static class Subnets
{
    private const int PrefixLength = 24;
    private const int AddressBits = 32;

    public static bool Overlap(IPNetwork first, IPNetwork second) =>
        first.Contains(second.BaseAddress) || second.Contains(first.BaseAddress);

    /// <summary>Returns the subnets of a block in ascending order. A small block is not divided.</summary>
    public static IEnumerable<IPNetwork> Split(IPNetwork block)
    {
        var length = Math.Max(block.PrefixLength, PrefixLength);
        var first = BinaryPrimitives.ReadUInt32BigEndian(block.BaseAddress.GetAddressBytes());
        for (var index = 0u; index < 1u << (length - block.PrefixLength); index++)
        {
            var address = new byte[sizeof(uint)];
            BinaryPrimitives.WriteUInt32BigEndian(address, first + (index << (AddressBits - length)));
            yield return new IPNetwork(new IPAddress(address), length);
        }
    }

    /// <summary>Returns the first subnet of the blocks that overlaps none of the used ones, or null.</summary>
    public static (IPNetwork Block, IPNetwork Subnet)? FindFree(IEnumerable<IPNetwork> blocks, IReadOnlyList<IPNetwork> used)
    {
        foreach (var block in blocks)
        {
            foreach (var subnet in Split(block))
            {
                if (!used.Any(other => Overlap(other, subnet)))
                {
                    return (block, subnet);
                }
            }
        }

        return null;
    }
}

using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;

namespace Pryvd.Model.Networking;

/// <summary>
/// The addresses that are allocated in the private network, as offsets in its range, by <see cref="AddressKeys"/>.
/// </summary>
public sealed record AddressTable
{
    public static readonly AddressTable Empty = new();

    /// <summary>The first offsets of each half are skipped: they are the network's own address and the mirror.</summary>
    private const int Reserved = 2;

    /// <summary>Excludes the last offset of each half, because that of the upper half is the broadcast address.</summary>
    private const int PoolSize = PrivateNetwork.HalfSize - Reserved - 1;

    public ImmutableDictionary<string, int> ByKey { get; private init; } = ImmutableDictionary<string, int>.Empty;

    private ImmutableHashSet<int> Used { get; init; } = [];

    public AddressTable Put(string key, int offset) => new() { ByKey = ByKey.SetItem(key, offset), Used = Used.Add(offset) };

    public AddressTable Remove(string key, int offset) => new() { ByKey = ByKey.Remove(key), Used = Used.Remove(offset) };

    /// <summary>
    /// Returns a free offset, or null if there is none. The search starts at a hash of the key. A name therefore tends to get its
    /// address back, and a client that remembers the address of a deleted component does not reach the next new one.
    /// </summary>
    public int? FindFree(string key)
    {
        var first = Reserved + (AddressKeys.IsService(key) ? PrivateNetwork.HalfSize : 0);
        var start = (int)(BinaryPrimitives.ReadUInt32BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(key))) % PoolSize);
        for (var step = 0; step < PoolSize; step++)
        {
            var offset = first + ((start + step) % PoolSize);
            if (!Used.Contains(offset))
            {
                return offset;
            }
        }

        return null;
    }
}

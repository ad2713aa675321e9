using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;

namespace Pryvd.Model.Networking;

/// <summary>
/// The allocated addresses of the private network. Maps each key (<see cref="AddressKeys"/>) to an offset within the network's
/// address range.
/// </summary>
public sealed record AddressTable
{
    public static readonly AddressTable Empty = new();

    /// <summary>
    /// The private network's range is split into two halves, and this many addresses at the start of each are reserved. They
    /// include the network address and the address at which a node reaches its own instances.
    /// </summary>
    private const int Reserved = 2;

    /// <summary>
    /// Number of allocatable addresses in each half of the range. The last offset is excluded, because in the upper half it is
    /// the broadcast address.
    /// </summary>
    private const int PoolSize = PrivateNetwork.HalfSize - Reserved - 1;

    public ImmutableDictionary<string, int> ByKey { get; private init; } = ImmutableDictionary<string, int>.Empty;

    private ImmutableHashSet<int> Used { get; init; } = [];

    public AddressTable Put(string key, int offset) => new() { ByKey = ByKey.SetItem(key, offset), Used = Used.Add(offset) };

    public AddressTable Remove(string key, int offset) => new() { ByKey = ByKey.Remove(key), Used = Used.Remove(offset) };

    /// <summary>
    /// Returns a free address offset, or null if there is none. The search starts at a hash of the key, so a recreated component
    /// usually gets its old address back. This also makes it unlikely that a new component gets the address of a deleted one,
    /// which clients may have cached.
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

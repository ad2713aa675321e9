using System.Globalization;

namespace Pryvd.Store;

/// <summary>
/// A sum of hashes modulo 2^128. Equal sets of rows have equal sums, regardless of the order of inserts and deletes. It detects
/// accidental differences between nodes, but is not secure against an attacker who can choose rows.
/// </summary>
internal readonly record struct MultisetHash(UInt128 Sum)
{
    private const int Digits = 32;

    public MultisetHash Add(UInt128 hash) => new(unchecked(Sum + hash));

    public MultisetHash Remove(UInt128 hash) => new(unchecked(Sum - hash));

    public static bool TryParse(string hex, out MultisetHash hash)
    {
        var isRead =
            UInt128.TryParse(hex, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var sum)
            && hex.Length == Digits;
        hash = isRead ? new MultisetHash(sum) : default;
        return isRead;
    }

    public override string ToString() => Sum.ToString("x32", CultureInfo.InvariantCulture);
}

using System.IO.Hashing;
using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Wire;

/// <summary>The hashes that a scrub compares. Times and attributes are left out, because file systems store them differently.</summary>
internal static class ScrubHashes
{
    /// <param name="content">The hash of a range of a file, or of the names in a folder.</param>
    public static byte[] Combine(FileKind kind, Metadata metadata, long size, UInt128 content) =>
        XxHash128.Hash(
            new ByteWriter()
                .WriteKind(kind)
                .Write(metadata.Permissions)
                .Write(metadata.User)
                .Write(metadata.Group)
                .Write(size)
                .Write(content)
                .Written
        );

    /// <summary>The order of the names does not matter.</summary>
    public static UInt128 HashNames(IEnumerable<string> names) =>
        names
            .Where(name => !name.StartsWith(TreePath.ReservedPrefix, StringComparison.Ordinal))
            .Aggregate(UInt128.Zero, (sum, name) => sum + XxHash128.HashToUInt128(Posix.Name(name)));
}

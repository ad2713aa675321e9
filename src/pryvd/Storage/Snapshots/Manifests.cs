using System.IO.Hashing;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Pryvd.Snapshots;

/// <summary>The level of detail with which a manifest (the list of a folder's files) is written.</summary>
internal enum ManifestDetail
{
    /// <summary>Includes file names, contents and links, which every file system preserves exactly.</summary>
    Content,

    /// <summary>Lists file names, contents, links and metadata. This is the form that nodes send to each other.</summary>
    Portable,

    /// <summary>The full file list, including inode numbers and ctimes, which are valid only on this node.</summary>
    Local,
}

/// <summary>
/// Reads, writes and identifies manifests. A manifest lists the files of a folder with their metadata and block hashes.
/// </summary>
internal static class Manifests
{
    /// <summary>The deepest nesting of folders that is copied. A path of 4,096 bytes cannot have more levels.</summary>
    public const int MaxDepth = 2_048;

    private const int BufferBytes = 64 << 10;

    /// <summary>A digest covers every block hash, so it is computed only once for each manifest.</summary>
    private static readonly ConditionalWeakTable<TreeEntry, string?[]> Digests = [];

    public static TreeEntry Empty { get; } = new("", DiskEntry.FolderKind, new FileMetadata(0, 0, 0, 0, ""));

    public static string Digest(TreeEntry root, ManifestDetail detail) =>
        DigestsOf(root)[(int)detail] ??= ComputeDigest(root, detail);

    public static bool HasMoreThan(TreeEntry root, int files) => root.Files().Skip(files).Any();

    /// <summary>Supplies a digest that was stored with the manifest.</summary>
    public static void SetDigest(TreeEntry root, ManifestDetail detail, string digest) => DigestsOf(root)[(int)detail] = digest;

    private static string?[] DigestsOf(TreeEntry root) => Digests.GetValue(root, _ => new string?[(int)ManifestDetail.Local + 1]);

    private static string ComputeDigest(TreeEntry root, ManifestDetail detail)
    {
        var hash = new XxHash128();
        using (var writer = new BinaryWriter(new BufferedStream(new HashingStream(hash), BufferBytes)))
        {
            Write(writer, root, detail);
        }

        return Convert.ToHexStringLower(hash.GetCurrentHash());
    }

    /// <param name="store">Takes the hashes of large files. If null, all hashes are written inline.</param>
    public static void Write(BinaryWriter writer, TreeEntry entry, ManifestDetail detail, ManifestFile? store = null)
    {
        writer.Write(entry.Name);
        writer.Write((ushort)entry.Kind);
        writer.Write7BitEncodedInt64(entry.Length);
        writer.Write(entry.Target);
        writer.Write(entry.FirstPath);
        if (detail >= ManifestDetail.Portable)
        {
            entry.Metadata.Write(writer);
        }

        if (detail == ManifestDetail.Local)
        {
            writer.Write(entry.Inode);
            writer.Write(entry.IsProvisional ? 0 : entry.Changed);
        }

        if (store is not null && ManifestFile.IsLarge(entry))
        {
            store.WriteHashes(writer, entry.Hashes);
        }
        else
        {
            WriteHashes(writer, entry.Hashes);
        }

        writer.Write7BitEncodedInt(entry.Children.Length);
        foreach (var child in entry.Children)
        {
            Write(writer, child, detail, store);
        }
    }

    /// <exception cref="InvalidDataException">The manifest is malformed.</exception>
    public static TreeEntry Read(BinaryReader reader, ManifestDetail detail, ManifestFile? store = null, int depth = 0)
    {
        var (name, kind, length) = (reader.ReadString(), reader.ReadUInt16(), reader.Read7BitEncodedInt64());
        var (target, firstPath, metadata) = (reader.ReadString(), reader.ReadString(), FileMetadata.Read(reader));
        var (inode, changed) = detail == ManifestDetail.Local ? (reader.ReadUInt64(), reader.ReadInt64()) : default;
        if (depth > MaxDepth + 1 || length < 0)
        {
            throw new InvalidDataException("The list of files is malformed.");
        }

        var entry = new TreeEntry(name, kind, metadata)
        {
            Length = length,
            Target = target,
            FirstPath = firstPath,
            Inode = inode,
            Changed = changed,
        };
        if (store is not null && ManifestFile.IsLarge(entry))
        {
            entry = entry with { StoredHashes = store.ReadHashes(reader, length) };
        }
        else if (kind == DiskEntry.FileKind && length > 0)
        {
            entry = entry with { Hashes = ReadHashes(reader, length) };
        }

        var (count, children) = (reader.Read7BitEncodedInt(), new List<TreeEntry>());
        while (children.Count < count)
        {
            children.Add(Read(reader, detail, store, depth + 1));
        }

        return count == 0 ? entry : entry with { Children = [.. children] };
    }

    public static void WriteHashes(BinaryWriter writer, ulong[]?[] hashes)
    {
        foreach (var chunk in hashes)
        {
            writer.Write(chunk is not null);
            writer.Write(MemoryMarshal.AsBytes(chunk.AsSpan()));
        }
    }

    public static ulong[]?[] ReadHashes(BinaryReader reader, long length)
    {
        var hashes = new ulong[]?[BlockSet.ChunksIn(length)];
        for (var chunk = 0; chunk < hashes.Length; chunk++)
        {
            if (reader.ReadBoolean())
            {
                hashes[chunk] = new ulong[BlockSet.BlocksIn(chunk, length)];
                reader.BaseStream.ReadExactly(MemoryMarshal.AsBytes(hashes[chunk].AsSpan()));
            }
        }

        return hashes;
    }
}

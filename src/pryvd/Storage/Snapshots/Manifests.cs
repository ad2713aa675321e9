using System.IO.Hashing;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Pryvd.Hosting;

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

/// <summary>A manifest that was read from a file.</summary>
/// <param name="Id">A random id that changes each time the manifest is saved.</param>
internal sealed record StoredManifest(string Id, TreeEntry Root);

/// <summary>
/// Reads, writes and identifies manifests. A manifest lists the files of a folder with their metadata and block hashes.
/// </summary>
internal static class Manifests
{
    /// <summary>The deepest nesting of folders that is copied. A path of 4,096 bytes cannot have more levels.</summary>
    public const int MaxDepth = 2_048;

    private const int BufferBytes = 64 << 10;
    private const int IdLength = 16;
    private const string Format = "pryvd manifest 2";

    public static TreeEntry Empty { get; } = new("", DiskEntry.FolderKind, new FileMetadata(0, 0, 0, 0, ""));

    public static string Digest(TreeEntry root, ManifestDetail detail)
    {
        var hash = new XxHash128();
        using (var writer = new BinaryWriter(new BufferedStream(new HashingStream(hash), BufferBytes)))
        {
            Write(writer, root, detail);
        }

        return Convert.ToHexStringLower(hash.GetCurrentHash());
    }

    /// <summary>
    /// Loads a manifest. Returns null if the file is missing, is damaged or was written before the last reboot. Change times
    /// cannot be trusted after a reboot, because a power failure may have lost file contents.
    /// </summary>
    public static StoredManifest? Load(string file, string bootId)
    {
        try
        {
            using var reader = new BinaryReader(new BufferedStream(File.OpenRead(file), BufferBytes));
            return reader.ReadString() == Format && reader.ReadString() == bootId
                ? new StoredManifest(reader.ReadString(), Read(reader, ManifestDetail.Local))
                : null;
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException or FormatException)
        {
            return null;
        }
    }

    /// <summary>
    /// Saves a manifest without flushing it to disk. A failure is harmless, because it only makes the next scan read more files.
    /// </summary>
    /// <returns>The new <see cref="StoredManifest.Id"/>, or null if the file could not be written.</returns>
    public static string? TrySave(string file, string bootId, TreeEntry root)
    {
        var (id, temporary) = (RandomNumberGenerator.GetHexString(IdLength), $"{file}.tmp");
        try
        {
            var options = PrivateFile.WriteOptions(FileMode.Create, UnixFileMode.UserRead | UnixFileMode.UserWrite);
            using (var writer = new BinaryWriter(new BufferedStream(new FileStream(temporary, options), BufferBytes)))
            {
                writer.Write(Format);
                writer.Write(bootId);
                writer.Write(id);
                Write(writer, root, ManifestDetail.Local);
            }

            File.Move(temporary, file, overwrite: true);
            return id;
        }
        catch (IOException)
        {
            File.Delete(temporary);
            return null;
        }
    }

    public static void Write(BinaryWriter writer, TreeEntry entry, ManifestDetail detail)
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

        foreach (var chunk in entry.Hashes)
        {
            writer.Write(chunk is not null);
            writer.Write(MemoryMarshal.AsBytes(chunk.AsSpan()));
        }

        writer.Write7BitEncodedInt(entry.Children.Length);
        foreach (var child in entry.Children)
        {
            Write(writer, child, detail);
        }
    }

    /// <exception cref="InvalidDataException">The manifest is malformed.</exception>
    public static TreeEntry Read(BinaryReader reader, ManifestDetail detail, int depth = 0)
    {
        var (name, kind, length) = (reader.ReadString(), reader.ReadUInt16(), reader.Read7BitEncodedInt64());
        var (target, firstPath, metadata) = (reader.ReadString(), reader.ReadString(), FileMetadata.Read(reader));
        var (inode, changed) = detail == ManifestDetail.Local ? (reader.ReadUInt64(), reader.ReadInt64()) : default;
        var hashes = kind == DiskEntry.FileKind && length > 0 ? ReadHashes(reader, length) : [];
        var count = reader.Read7BitEncodedInt();
        if (depth > MaxDepth + 1 || length < 0)
        {
            throw new InvalidDataException("The list of files is malformed.");
        }

        var children = new List<TreeEntry>();
        while (children.Count < count)
        {
            children.Add(Read(reader, detail, depth + 1));
        }

        return new TreeEntry(name, kind, metadata)
        {
            Length = length,
            Target = target,
            FirstPath = firstPath,
            Hashes = hashes,
            Children = [.. children],
            Inode = inode,
            Changed = changed,
        };
    }

    private static ulong[]?[] ReadHashes(BinaryReader reader, long length)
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

using System.Runtime.InteropServices;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Views;

/// <summary>The hashes of all blocks in a small data folder, by which a restore finds damage that no write explains.</summary>
internal static class TreeHashes
{
    /// <summary>The instance is stopped while the hashes are compared. A larger folder is scrubbed after the restore instead.</summary>
    private const long MaxBytes = 128 << 20;

    /// <summary>A small file costs a seek, and counts as this much.</summary>
    private const long MinBytesPerFile = 32 << 10;

    /// <summary>Writes nothing if the folder is too large.</summary>
    public static void Write(Descriptor tree, Stream output)
    {
        var (paths, bytes) = (new List<string>(), 0L);
        foreach (var (path, _, _, status) in tree.Walk())
        {
            bytes += Math.Max(status.Size, MinBytesPerFile);
            if (bytes > MaxBytes)
            {
                return;
            }

            if (status.Type == FileType.Regular)
            {
                paths.Add(path);
            }
        }

        var (blocks, writer) = (new BlockHashes(), new ByteWriter());
        foreach (var path in paths)
        {
            using var file = tree.OpenBelow(path);
            writer.WriteText(path).WriteBytes(MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(HashesOf(file, blocks))));
        }

        output.Write(writer.Written);
    }

    /// <summary>Returns the hashes by the paths of their files.</summary>
    public static Dictionary<string, UInt128[]> Read(Stream input)
    {
        using var content = new MemoryStream();
        input.CopyTo(content);
        var files = new Dictionary<string, UInt128[]>(StringComparer.Ordinal);
        for (var reader = new ByteReader(content.ToArray()); !reader.Rest.IsEmpty; )
        {
            files[reader.ReadText()] = MemoryMarshal.Cast<byte, UInt128>(reader.ReadBytes()).ToArray();
        }

        return files;
    }

    private static List<UInt128> HashesOf(Descriptor file, BlockHashes blocks)
    {
        file.DropCache(0, 0);
        var (hashes, size) = (new List<UInt128>(), file.Stat().Size);
        for (long offset = 0; offset < size; offset += BlockHashes.RangeBytes)
        {
            var range = blocks.Read(file, offset, out var unreadable);
            for (var start = 0; start < Math.Min(BlockHashes.RangeBytes, size - offset); start += BlockHashes.BlockBytes)
            {
                // No block has the highest hash, so an unreadable one is restored.
                var isUnreadable = BlockHashes.IsUnreadable(unreadable, start);
                hashes.Add(isUnreadable ? UInt128.MaxValue : BlockHashes.Hash(BlockHashes.BlockAt(range, start)));
            }
        }

        return hashes;
    }
}

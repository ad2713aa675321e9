using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Views;

/// <summary>The blocks of a data folder that differ from what a <see cref="Patch"/> expects, although no write explains that.</summary>
internal static class DamagedBlocks
{
    /// <summary>Writes the path and the offset of each such block.</summary>
    public static void Write(Descriptor patch, Descriptor tree, Stream output)
    {
        var (blocks, writer) = (new BlockHashes(), new ByteWriter());
        foreach (var (path, offset, hashes) in Patch.Expectations(patch))
        {
            using var file = TryOpen(tree, path);
            if (file is null)
            {
                continue;
            }

            file.DropCache(offset, BlockHashes.RangeBytes);
            var range = blocks.Read(file, offset, out var unreadable);
            for (var index = 0; index < hashes.Length || index * BlockHashes.BlockBytes < range.Length; index++)
            {
                var start = index * BlockHashes.BlockBytes;
                var isEqual = BlockHashes.Hash(BlockHashes.BlockAt(range, start)) == hashes.ElementAtOrDefault(index);
                if (!isEqual || BlockHashes.IsUnreadable(unreadable, start))
                {
                    writer.WriteText(path).Write(offset + start);
                }
            }
        }

        output.Write(writer.Written);
    }

    /// <summary>Returns the offsets by the paths of their files.</summary>
    public static ILookup<string, long> Read(Stream input)
    {
        using var content = new MemoryStream();
        input.CopyTo(content);
        var blocks = new List<(string Path, long Offset)>();
        for (var reader = new ByteReader(content.ToArray()); !reader.Rest.IsEmpty; )
        {
            blocks.Add((reader.ReadText(), reader.Read<long>()));
        }

        return blocks.ToLookup(block => block.Path, block => block.Offset, StringComparer.Ordinal);
    }

    /// <summary>A scrub reports a file that is missing.</summary>
    private static Descriptor? TryOpen(Descriptor tree, string path)
    {
        try
        {
            return tree.OpenBelow(path);
        }
        catch (PosixException failure) when (failure.Error is Errno.NoEntry or Errno.NotFolder or Errno.Loop)
        {
            return null;
        }
    }
}

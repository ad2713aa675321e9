using System.IO.Hashing;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>A file in the state that the undo records start from.</summary>
internal sealed record BaseFile(FileKind Kind, long Size, Metadata Metadata, List<(string Name, ulong Inode)> Entries)
{
    /// <summary>The hash of each chunk by its offset. Chunks of zeros are left out, or have the hash 0.</summary>
    public Dictionary<long, UInt128> Chunks => field ??= [];

    public static BaseFile From(Descriptor file, FileKind kind) =>
        new(kind, kind.IsRegular ? file.Stat().Size : 0, Metadata.From(file), kind.IsFolder ? file.Entries() : []);
}

/// <summary>
/// The state of a tree at its promotion, which takes the tree's place below the undo records. Chunks are files that are named by
/// their hash, so the bases of several failovers share them.
/// </summary>
internal sealed record HistoryBase(Descriptor Folder, ulong Root, Dictionary<ulong, BaseFile> Files)
{
    public const string FolderName = "base";
    public const string IndexName = "index";
    public const int ChunkBytes = BlockHashes.RangeBytes;

    public static string NameOf(UInt128 hash) => $"{hash:x32}";

    /// <returns>Null if the base is incomplete, or was copied to a disk where the inodes of deleted files mean nothing.</returns>
    public static HistoryBase? Load(Descriptor folder) => CheckedFile.Read(folder, IndexName, (ref reader) =>
        {
            var (identity, loaded) = (reader.ReadText(), new HistoryBase(folder, reader.Read<ulong>(), []));
            for (var count = reader.Read<int>(); count > 0; count--)
            {
                var file = loaded.Files[reader.Read<ulong>()] = new BaseFile(
                    reader.ReadKind(),
                    reader.Read<long>(),
                    Metadata.Decode(ref reader),
                    reader.ReadList((ref item) => (item.ReadText(), item.Read<ulong>()))
                );
                for (var chunks = reader.Read<int>(); chunks > 0; chunks--)
                {
                    file.Chunks[reader.Read<long>()] = reader.Read<UInt128>();
                }
            }

            return identity == History.IdentityOf(folder) ? loaded : null!;
        });

    public void Store()
    {
        var writer = new ByteWriter().WriteText(History.IdentityOf(Folder)).Write(Root).Write(Files.Count);
        foreach (var (inode, file) in Files)
        {
            file.Metadata.Encode(writer.Write(inode).WriteKind(file.Kind).Write(file.Size));
            writer.WriteList(file.Entries, entry => writer.WriteText(entry.Name).Write(entry.Inode));
            writer.WriteList(file.Chunks, chunk => writer.Write(chunk.Key).Write(chunk.Value));
        }

        Folder.FlushDisk();
        CheckedFile.Write(Folder, IndexName, writer);
    }

    public void WriteContent(BaseFile file, Descriptor target, BlockHashes buffer)
    {
        foreach (var (offset, hash) in file.Chunks.Where(chunk => chunk.Value != 0).OrderBy(chunk => chunk.Key))
        {
            using var chunk = Folder.Open(NameOf(hash), Posix.ReadOnly);
            var content = buffer.Read(chunk, 0);
            if (XxHash128.HashToUInt128(content) != hash)
            {
                throw new InvalidDataException("the standby's history is damaged");
            }

            target.Write(content, offset);
        }
    }
}

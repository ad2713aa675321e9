using System.IO.Hashing;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>A file in the state that the undo records start from.</summary>
internal sealed record BaseFile(FileKind Kind, long Size, Metadata Metadata, Dictionary<string, ulong> Entries)
{
    /// <summary>The hash of each chunk by its offset. Chunks of zeros are left out, or have the hash 0.</summary>
    public Dictionary<long, UInt128> Chunks => field ??= [];

    public long NextData(long offset) => Skip(offset, whileData: false) is var found && found < Size ? found : long.MaxValue;

    public long NextHole(long offset) => Skip(offset, whileData: true);

    private long Skip(long offset, bool whileData)
    {
        const long chunkBytes = HistoryBase.ChunkBytes;
        while (offset < Size && Chunks.GetValueOrDefault(offset & -chunkBytes) != 0 == whileData)
        {
            offset = (offset & -chunkBytes) + chunkBytes;
        }

        return offset;
    }
}

/// <summary>
/// The copy that a sender of release 0.8 made of a promoted tree, which takes the tree's place below the undo records. Chunks are
/// files that are named by their hash.
/// </summary>
internal sealed class HistoryBase(Descriptor folder, ulong root)
{
    public const string FolderName = "base";
    public const string IndexName = "index";
    public const int ChunkBytes = 1 << 20;

    private readonly Dictionary<ulong, uint> _links = [];
    private (UInt128 Hash, byte[] Content) _lastChunk = (0, []);

    public Descriptor Folder => folder;

    public ulong Root => root;

    public Dictionary<ulong, BaseFile> Files { get; } = [];

    /// <returns>Null if the base is incomplete, or was copied to a disk where the inodes of deleted files mean nothing.</returns>
    public static HistoryBase? Load(Descriptor folder) => CheckedFile.Read(folder, IndexName, (ref reader) =>
        {
            if (reader.ReadText() != History.IdentityOf(folder))
            {
                return null!;
            }

            var loaded = new HistoryBase(folder.Share(), reader.Read<ulong>());
            for (var count = reader.Read<int>(); count > 0; count--)
            {
                var file = loaded.Files[reader.Read<ulong>()] = new BaseFile(
                    reader.ReadKind(),
                    reader.Read<long>(),
                    Metadata.Decode(ref reader),
                    reader.ReadList((ref item) => (item.ReadText(), item.Read<ulong>())).ToDictionary(StringComparer.Ordinal)
                );
                for (var chunks = reader.Read<int>(); chunks > 0; chunks--)
                {
                    file.Chunks[reader.Read<long>()] = reader.Read<UInt128>();
                }

                foreach (var inode in file.Entries.Values)
                {
                    loaded._links[inode] = loaded._links.GetValueOrDefault(inode) + 1;
                }
            }

            return loaded;
        });

    public FileStatus StatusOf(ulong inode)
    {
        var (file, metadata) = (Files[inode], Files[inode].Metadata);
        var size = file.Kind.Type == FileType.Symlink ? file.Kind.Target.Length : file.Size;
        return new FileStatus
        {
            Mode = (ushort)((uint)file.Kind.Type | metadata.Permissions),
            Links = _links.GetValueOrDefault(inode),
            User = metadata.User,
            Group = metadata.Group,
            Size = size,
            Blocks = (Math.Min(size, (long)ChunkBytes * file.Chunks.Values.Count(hash => hash != 0)) + 511) / 512,
            Accessed = metadata.Modified,
            Changed = metadata.Modified,
            Modified = metadata.Modified,
            Major = (file.Kind.Device >> 8) & 0xFFF,
            Minor = (file.Kind.Device & 0xFF) | ((file.Kind.Device >> 12) & ~0xFFu),
        };
    }

    /// <summary>Fills the buffer, unless the file ends first.</summary>
    public int Read(BaseFile file, Span<byte> buffer, long offset)
    {
        buffer = buffer[..(int)Math.Clamp(file.Size - offset, 0, buffer.Length)];
        buffer.Clear();
        for (var start = offset & -ChunkBytes; start < offset + buffer.Length; start += ChunkBytes)
        {
            // A chunk is stored without the zeros at its end.
            var content = file.Chunks.GetValueOrDefault(start) is var hash && hash != 0 ? ReadChunk(hash) : [];
            var (from, to) = (Math.Max(start, offset), Math.Min(start + content.Length, offset + buffer.Length));
            if (from < to)
            {
                content.AsSpan((int)(from - start), (int)(to - from)).CopyTo(buffer[(int)(from - offset)..]);
            }
        }

        return buffer.Length;
    }

    private byte[] ReadChunk(UInt128 hash)
    {
        if (_lastChunk.Hash != hash)
        {
            using var chunk = folder.Open($"{hash:x32}", Posix.ReadOnly);
            var content = new byte[Math.Min(chunk.Stat().Size, ChunkBytes)];
            chunk.ReadExactly(content, 0);
            _lastChunk =
                XxHash128.HashToUInt128(content) == hash
                    ? (hash, content)
                    : throw new InvalidDataException("the standby's history is damaged");
        }

        return _lastChunk.Content;
    }
}

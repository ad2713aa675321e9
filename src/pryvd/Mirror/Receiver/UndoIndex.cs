using System.IO.Hashing;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>The old state of one file, as far as it was changed.</summary>
internal sealed record SavedFile(long Size, Metadata Metadata)
{
    public ExtentMap Extents => field ??= new();

    /// <summary>The inodes that the names of a folder led to. 0 stands for a name that did not exist.</summary>
    public Dictionary<string, ulong> Entries => field ??= new(StringComparer.Ordinal);
}

/// <summary>The contents of an <see cref="UndoRecord"/> apart from its blocks, or an addition to them.</summary>
internal sealed class UndoIndex
{
    public const string FileName = "index";

    /// <summary>The end and the checksum of each part of the blocks.</summary>
    public List<(long End, ulong Checksum)> Parts { get; } = [];

    public HashSet<ulong> CreatedLater { get; } = [];

    public Dictionary<ulong, SavedFile> Files { get; } = [];

    /// <summary>Adds an encoded index to this one.</summary>
    public UndoIndex Decode(ref ByteReader reader)
    {
        Parts.AddRange(reader.ReadList((ref item) => (item.Read<long>(), item.Read<ulong>())));
        CreatedLater.UnionWith(reader.ReadList((ref item) => item.Read<ulong>()));
        for (var count = reader.Read<int>(); count > 0; count--)
        {
            var inode = reader.Read<ulong>();
            Files.TryAdd(inode, new SavedFile(reader.Read<long>(), Metadata.Decode(ref reader)));
            var saved = Files[inode];
            reader.ReadExtents().ForEach(saved.Extents.Put);
            reader
                .ReadList((ref item) => (Name: item.ReadText(), Inode: item.Read<ulong>()))
                .ForEach(entry => saved.Entries.TryAdd(entry.Name, entry.Inode));
        }

        return this;
    }

    /// <summary>Adds an entry of a sender's log. An index that was stored from that log has its parts already.</summary>
    public void AddLogged(byte[] addition)
    {
        var known = Parts.Count;
        var reader = new ByteReader(addition);
        Decode(ref reader);
        if (known > 0 && known < Parts.Count && Parts[known].End <= Parts[known - 1].End)
        {
            Parts.RemoveRange(known, Parts.Count - known);
        }
    }

    public ByteWriter Encode()
    {
        var writer = new ByteWriter();
        writer.WriteList(Parts, part => writer.Write(part.End).Write(part.Checksum));
        writer.WriteList(CreatedLater, inode => writer.Write(inode));
        return writer.WriteList(Files, file =>
        {
            file.Value.Metadata.Encode(writer.Write(file.Key).Write(file.Value.Size)).WriteExtents(file.Value.Extents.All);
            writer.WriteList(file.Value.Entries, entry => writer.WriteText(entry.Key).Write(entry.Value));
        });
    }

    /// <exception cref="InvalidDataException">The part has changed on the disk.</exception>
    public void VerifyPart(Descriptor blocks, int part, Span<byte> buffer)
    {
        var (offset, (end, expected)) = (part == 0 ? 0 : Parts[part - 1].End, Parts[part]);
        var checksum = new XxHash3();
        while (offset < end && blocks.Read(buffer[..(int)Math.Min(buffer.Length, end - offset)], offset) is > 0 and var count)
        {
            checksum.Append(buffer[..count]);
            offset += count;
        }

        if (checksum.GetCurrentHashAsUInt64() != expected)
        {
            throw new InvalidDataException("the standby's history is damaged");
        }
    }
}

using Pryvd.Mirror.Changes;
using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Wire;

/// <summary>One name in the standby's folder at the start of a catch-up.</summary>
internal sealed record ListedFile(string Path, FileKind Kind, ulong Inode, long Size, UInt128 MetadataHash)
{
    public string Name => TreePath.Split(Path).Name;

    /// <summary>The time of birth in nanoseconds, or 0.</summary>
    public long Born { get; set; }

    public Timestamp? Modified { get; set; }

    public bool HasLinks { get; set; }

    /// <summary>Whether a former home may have put another file at this path.</summary>
    public bool IsReplaced { get; set; }

    /// <summary>
    /// The changes that a former home has made in a file. For a folder, any value means that something in it or below it has
    /// changed. The root has a value if the standby knows those changes.
    /// </summary>
    public ChangedRanges? Changes { get; set; }

    public static List<ListedFile> DecodeAll(ByteReader reader)
    {
        var files = reader.ReadList(Decode);
        foreach (var file in files)
        {
            (file.Born, file.Modified) = (reader.Read<long>(), reader.ReadTime());
            (file.HasLinks, file.IsReplaced) = (reader.Read<bool>(), reader.Read<bool>());
            file.Changes = reader.Read<bool>() ? ChangedRanges.Decode(ref reader) : null;
        }

        return files;
    }

    public static ByteWriter EncodeAll(ByteWriter writer, ListedFile[] files)
    {
        writer.WriteList(files, file => file.Encode(writer));
        foreach (var file in files)
        {
            writer.Write(file.Born).WriteTime(file.Modified!.Value).Write(file.HasLinks).Write(file.IsReplaced);
            writer.Write(file.Changes is not null);
            file.Changes?.Encode(writer);
        }

        return writer;
    }

    private static ListedFile Decode(ref ByteReader reader) =>
        new(reader.ReadText(), reader.ReadKind(), reader.Read<ulong>(), reader.Read<long>(), reader.Read<UInt128>());

    private void Encode(ByteWriter writer) => writer.WriteText(Path).WriteKind(Kind).Write(Inode).Write(Size).Write(MetadataHash);
}

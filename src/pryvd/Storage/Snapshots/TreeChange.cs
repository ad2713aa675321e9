namespace Pryvd.Snapshots;

/// <summary>The type of a file change. The numeric values are part of the protocol between nodes.</summary>
internal enum ChangeKind : byte
{
    /// <summary>Deletes a file, or a folder with all its contents.</summary>
    Remove = 1,

    /// <summary>
    /// Replaces a file or folder with a new, empty one. Offset holds the file type, Length the device number, and Text the target
    /// of a symbolic link.
    /// </summary>
    Create = 2,

    /// <summary>Replaces the file with a hard link. The text of the change is the link's target.</summary>
    Link = 3,

    /// <summary>Renames a file within its folder. The path is the new name, and the Text field is the old name.</summary>
    Rename = 4,

    Resize = 5,
    Write = 6,

    /// <summary>Fills a byte range of the file with zeros by punching a hole.</summary>
    Zero = 7,

    SetMetadata = 8,
}

/// <summary>One file operation that updates a destination folder to match the source folder.</summary>
/// <param name="Path">Relative to the root folder, with one character per byte. Empty for the root folder itself.</param>
internal readonly record struct TreeChange(ChangeKind Kind, string Path, long Offset = 0, long Length = 0, string Text = "")
{
    /// <summary>The content for <see cref="ChangeKind.Write"/>. The buffer is reused after the change has been handled.</summary>
    public ReadOnlyMemory<byte> Data { get; init; }

    public FileMetadata Metadata { get; init; }

    /// <summary>Reads a change's fields after its kind has been read.</summary>
    /// <param name="previousPath">The path of the previous change. A repeated path is omitted from the stream.</param>
    /// <param name="buffer">Receives the data. Its size is one chunk.</param>
    public static TreeChange Read(BinaryReader reader, ChangeKind kind, string previousPath, byte[] buffer)
    {
        var path = reader.ReadBoolean() ? previousPath : reader.ReadString();
        var change = new TreeChange(
            kind,
            path,
            reader.Read7BitEncodedInt64(),
            reader.Read7BitEncodedInt64(),
            reader.ReadString()
        );
        if (change.Offset < 0 || change.Length < 0 || (kind == ChangeKind.Write && change.Length > buffer.Length))
        {
            throw new InvalidDataException("The other node sent a malformed change.");
        }

        switch (kind)
        {
            case ChangeKind.Write:
                reader.BaseStream.ReadExactly(buffer, 0, (int)change.Length);
                return change with { Data = buffer.AsMemory(0, (int)change.Length) };
            case ChangeKind.SetMetadata:
                return change with { Metadata = FileMetadata.Read(reader) };
            default:
                return change;
        }
    }

    public void Write(BinaryWriter writer, string previousPath)
    {
        writer.Write((byte)Kind);
        writer.Write(Path == previousPath);
        if (Path != previousPath)
        {
            writer.Write(Path);
        }

        writer.Write7BitEncodedInt64(Offset);
        writer.Write7BitEncodedInt64(Length);
        writer.Write(Text);
        writer.Write(Data.Span);
        if (Kind == ChangeKind.SetMetadata)
        {
            Metadata.Write(writer);
        }
    }
}

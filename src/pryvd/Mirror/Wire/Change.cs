using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Wire;

/// <summary>The numbers are stored in journals, and are the bits of <see cref="ChangeKinds"/>.</summary>
internal enum ChangeKind : byte
{
    /// <summary>The data is a <see cref="FileKind"/> and the file's <see cref="Metadata"/>.</summary>
    Create = 1,
    Link = 2,
    Remove = 3,
    Rename = 4,
    Exchange = 5,
    Write = 6,

    /// <summary>The offset is the new size. Unless the file grows, the space that is reserved beyond its end is freed.</summary>
    Resize = 7,

    /// <summary>Replaces a range with a hole, and keeps the size.</summary>
    Zero = 8,
    SetMetadata = 9,

    /// <summary>Sets the modification time, and reserves space for the range, if any.</summary>
    Touch = 10,

    /// <summary>The data is the sender's hash from <see cref="ScrubHashes"/>, or empty if it could not read the range.</summary>
    Check = 11,

    /// <summary>The offset is the scrub's id.</summary>
    EndScrub = 12,
}

/// <summary>One record of the stream. Its paths are those that are valid after all earlier records.</summary>
internal readonly ref struct Change(ChangeKind kind, string path = "")
{
    public ChangeKind Kind { get; } = kind;

    public string Path { get; init; } = path;

    /// <summary>The second path of a link, a rename or an exchange.</summary>
    public string NewPath { get; init; } = "";

    public long Offset { get; init; }

    public long Length { get; init; }

    public Timestamp Modified { get; init; }

    /// <summary>Comes last in the encoding.</summary>
    public ReadOnlySpan<byte> Data { get; init; }

    public static Change Create(string path, FileKind kind, Metadata metadata) =>
        new(ChangeKind.Create, path) { Data = metadata.Encode(new ByteWriter().WriteKind(kind)).Written };

    public static Change Reserve(long start, long end) => new(ChangeKind.Touch) { Offset = start, Length = end - start };

    public static Change Decode(scoped ref ByteReader reader)
    {
        var change = new Change(reader.Read<ChangeKind>(), reader.ReadText())
        {
            NewPath = reader.ReadText(),
            Offset = reader.Read<long>(),
            Length = reader.Read<long>(),
            Modified = reader.ReadTime(),
            Data = reader.ReadBytes(),
        };
        return
            change.Offset < 0 || change.Length < 0 || Math.Max(change.Length, change.Data.Length) > long.MaxValue - change.Offset
            ? throw new InvalidDataException("a change has an invalid range")
            : change;
    }

    /// <summary>Checks the kinds of encoded changes. This runs before each commit, so it does not decode their paths.</summary>
    /// <returns>How often the path differs from that of the change before, which estimates the number of files.</returns>
    /// <exception cref="InvalidDataException">A change has a kind that this program cannot apply.</exception>
    public static int RequireKnown(ReadOnlySpan<byte> changes)
    {
        var files = 0;
        ReadOnlySpan<byte> previous = [];
        for (var reader = new ByteReader(changes); !reader.Rest.IsEmpty; )
        {
            if (!ChangeKinds.Known.Contains(reader.Read<ChangeKind>()))
            {
                throw new InvalidDataException("the sender sent a change of an unknown kind");
            }

            var path = reader.ReadBytes();
            files += previous.IsEmpty || path.SequenceEqual(previous) ? 0 : 1;
            previous = path;
            reader.ReadBytes();
            reader.Take(2 * sizeof(long));
            reader.ReadTime();
            reader.ReadBytes();
        }

        return files;
    }

    public void Encode(ByteWriter writer) =>
        writer.Write(Kind).WriteText(Path).WriteText(NewPath).Write(Offset).Write(Length).WriteTime(Modified).WriteBytes(Data);
}

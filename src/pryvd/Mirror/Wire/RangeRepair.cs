namespace Pryvd.Mirror.Wire;

/// <summary>The standby's content of a range in which a scrub has found a difference.</summary>
/// <param name="FileSize">The size of the file at the position of the check.</param>
/// <param name="DamagedHash">The <see cref="ScrubHashes"/> that the sender had for the range at that position.</param>
internal sealed record RangeRepair(string Path, long Offset, long FileSize, byte[] DamagedHash, byte[] Content)
{
    public static RangeRepair Decode(ref ByteReader reader) =>
        new(
            reader.ReadText(),
            reader.Read<long>(),
            reader.Read<long>(),
            reader.ReadBytes().ToArray(),
            reader.ReadBytes().ToArray()
        );

    public ByteWriter Encode(ByteWriter writer) =>
        writer.WriteText(Path).Write(Offset).Write(FileSize).WriteBytes(DamagedHash).WriteBytes(Content);
}

using System.Buffers.Binary;

namespace Pryv.Consensus.Log;

/// <summary>
/// The fixed-size header of a log record. Its checksum is salted with the segment and the offset. A copy of a record at another
/// location, for example inside a command, is therefore not mistaken for a real record.
/// </summary>
/// <param name="Group">
/// Sequence number of the append that wrote the record. An append is replayed either completely or not at all.
/// </param>
/// <param name="Behind">
/// How many appends this record is ahead of the last flushed append, at the time of writing. At least 1.
/// </param>
/// <param name="Index">The log index of the entry, or the commit index for a hard state record.</param>
/// <param name="Length">Bytes of the payload without its padding.</param>
internal readonly record struct RecordHeader(
    RecordType Type,
    bool EndsGroup,
    long Group,
    uint Behind,
    LogIndex Index,
    Term Term,
    int Length,
    uint PayloadChecksum
)
{
    public const int Size = 48;
    private const int Alignment = 8;
    private const byte EndsGroupFlag = 1;

    /// <summary>The sequence number of the last append that was already on disk when this record was written.</summary>
    public long Flushed => Group - Behind;

    public int RecordSize => SizeOf(Length);

    public bool IsEntry => Type != RecordType.HardState;

    public static int PaddedLength(int length) => (length + Alignment - 1) & -Alignment;

    public static int SizeOf(int length) => Size + PaddedLength(length);

    public void Write(Span<byte> target, uint salt, int offset)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(target[4..], PayloadChecksum);
        BinaryPrimitives.WriteInt32LittleEndian(target[8..], Length);
        BinaryPrimitives.WriteUInt32LittleEndian(target[12..], Behind);
        BinaryPrimitives.WriteInt64LittleEndian(target[16..], Group);
        BinaryPrimitives.WriteInt64LittleEndian(target[24..], Index.Value);
        BinaryPrimitives.WriteInt64LittleEndian(target[32..], Term.Value);
        target[40..Size].Clear();
        target[40] = (byte)Type;
        target[41] = EndsGroup ? EndsGroupFlag : (byte)0;
        BinaryPrimitives.WriteUInt32LittleEndian(target, Checksum(target, salt, offset));
    }

    /// <summary>Reads a record header and verifies its checksum. The payload is not checked.</summary>
    public static bool TryRead(ReadOnlySpan<byte> source, uint salt, int offset, out RecordHeader header)
    {
        header = default;
        if (source.Length < Size || source[40] is < (byte)RecordType.HardState or > (byte)RecordType.Configuration)
        {
            return false;
        }

        if (BinaryPrimitives.ReadUInt32LittleEndian(source) != Checksum(source, salt, offset))
        {
            return false;
        }

        header = Parse(source);
        return header.Length >= 0;
    }

    private static RecordHeader Parse(ReadOnlySpan<byte> source) =>
        new(
            (RecordType)source[40],
            source[41] == EndsGroupFlag,
            BinaryPrimitives.ReadInt64LittleEndian(source[16..]),
            BinaryPrimitives.ReadUInt32LittleEndian(source[12..]),
            new LogIndex(BinaryPrimitives.ReadInt64LittleEndian(source[24..])),
            new Term(BinaryPrimitives.ReadInt64LittleEndian(source[32..])),
            BinaryPrimitives.ReadInt32LittleEndian(source[8..]),
            BinaryPrimitives.ReadUInt32LittleEndian(source[4..])
        );

    private static uint Checksum(ReadOnlySpan<byte> bytes, uint salt, int offset) =>
        Crc32C.Add(Crc32C.Add(salt, (ulong)offset), bytes[4..Size]);
}

/// <summary>
/// The type of a record in a log file. Zero is not a valid type, so that preallocated space is never mistaken for a record.
/// </summary>
internal enum RecordType : byte
{
    HardState = 1,
    Noop = 2,
    Command = 3,
    Configuration = 4,
}

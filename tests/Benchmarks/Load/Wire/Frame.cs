using System.Buffers.Binary;

namespace Benchmarks.Load.Wire;

/// <summary>The header of an HTTP/2 frame (RFC 9113, section 4.1).</summary>
/// <param name="Length">Payload length in bytes.</param>
internal readonly record struct Frame(FrameType Type, byte Flags, int Stream, int Length)
{
    public const int HeaderBytes = 9;
    public const byte EndStream = 1;
    public const byte Ack = 1;
    public const byte EndHeaders = 4;
    public const byte Padded = 8;

    public static Frame Read(ReadOnlySpan<byte> header) =>
        new(
            (FrameType)header[3],
            header[4],
            BinaryPrimitives.ReadInt32BigEndian(header[5..]) & int.MaxValue,
            (header[0] << 16) | BinaryPrimitives.ReadUInt16BigEndian(header[1..])
        );

    public bool Has(byte flag) => (Flags & flag) != 0;

    public void Write(Span<byte> header)
    {
        BinaryPrimitives.WriteInt32BigEndian(header, Length << 8);
        (header[3], header[4]) = ((byte)Type, Flags);
        BinaryPrimitives.WriteInt32BigEndian(header[5..], Stream);
    }
}

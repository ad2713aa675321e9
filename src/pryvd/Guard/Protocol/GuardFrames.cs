using System.Buffers.Binary;
using Google.Protobuf;

namespace Pryvd.Guard.Protocol;

/// <summary>
/// The framing of messages between the daemon and the guard process: a four-byte little-endian length, followed by the message.
/// </summary>
internal static class GuardFrames
{
    public const int HeaderBytes = 4;

    /// <summary>Maximum size of a request or reply.</summary>
    public const int MaxMessageBytes = 2 << 20;

    /// <summary>
    /// The version of the protocol between the daemon and the guard process that this build implements. Each version adds fields
    /// to the previous one.
    /// </summary>
    public const int Version = 11;

    /// <summary>The protocol version of the previous release. The daemon starts no instance or command with an older guard.</summary>
    public const int MinVersion = 11;

    public static byte[] Encode(IMessage message)
    {
        var size = message.CalculateSize();
        var frame = new byte[HeaderBytes + size];
        BinaryPrimitives.WriteInt32LittleEndian(frame, size);
        message.WriteTo(frame.AsSpan(HeaderBytes));
        return frame;
    }

    /// <summary>Returns the length of the message that starts here, or null if its header is incomplete.</summary>
    /// <exception cref="GuardException">The length is invalid.</exception>
    public static int? LengthAt(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < HeaderBytes)
        {
            return null;
        }

        var length = BinaryPrimitives.ReadInt32LittleEndian(bytes);
        return length is >= 0 and <= MaxMessageBytes
            ? length
            : throw new GuardException($"The message header specifies {length} bytes, but the limit is {MaxMessageBytes}.");
    }
}

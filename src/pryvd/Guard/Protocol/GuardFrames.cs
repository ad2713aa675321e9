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

    /// <summary>The oldest protocol version, that of release 0.4, with which the daemon starts instances and commands.</summary>
    public const int MinVersion = 7;

    /// <summary>The first protocol version that can run a cloned component isolated from the network.</summary>
    public const int WithIsolation = 8;

    /// <summary>The first protocol version that gives bridges the names by which the firewall isolates namespaces.</summary>
    public const int WithNamespaces = 9;

    /// <summary>The first protocol version with which guards extend leases by promises.</summary>
    public const int WithPromises = 10;

    /// <summary>The first protocol version that connects a session to the main process of a container.</summary>
    public const int WithAttach = 11;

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

using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Pryv.Internal.V1;

namespace Pryvd.Health;

/// <summary>A request for a promise or a promise, as guards exchange them. The message is untrusted until its key is checked.</summary>
public sealed class PromiseDatagram
{
    public const int MaxBytes = 512;

    private readonly byte[] _bytes;

    private PromiseDatagram(PromiseMessage message, byte[] bytes) => (Message, _bytes) = (message, bytes);

    public PromiseMessage Message { get; }

    /// <summary>Returns the key that one promiser shares with one holder, so that no holder can speak for a promiser to another.</summary>
    public static byte[] KeyOf(ByteString secret, string holder) =>
        HMACSHA256.HashData(secret.Span, Encoding.UTF8.GetBytes(holder));

    public static byte[] Encode(PromiseMessage message, ReadOnlySpan<byte> key)
    {
        var body = message.ToByteArray();
        return [.. body, .. HMACSHA256.HashData(key, body)];
    }

    /// <summary>Returns null if the bytes are not such a datagram.</summary>
    public static PromiseDatagram? Parse(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length is <= HMACSHA256.HashSizeInBytes or > MaxBytes)
        {
            return null;
        }

        try
        {
            return new PromiseDatagram(PromiseMessage.Parser.ParseFrom(bytes[..^HMACSHA256.HashSizeInBytes]), bytes.ToArray());
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
    }

    public bool HasKey(ReadOnlySpan<byte> key) =>
        CryptographicOperations.FixedTimeEquals(
            HMACSHA256.HashData(key, _bytes.AsSpan(..^HMACSHA256.HashSizeInBytes)),
            _bytes.AsSpan(^HMACSHA256.HashSizeInBytes..)
        );
}

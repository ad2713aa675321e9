using System.Security.Cryptography;

namespace Pryvd.Identity;

/// <summary>
/// Encrypts and decrypts with AES-256-GCM. The encrypted envelope is header ‖ ciphertext ‖ tag. Key and nonce are derived with
/// HKDF-SHA256 from a secret and a new salt for each envelope, so a nonce is never reused with the same key. The header (version,
/// kind, salt) and the context are authenticated.
/// </summary>
internal static class SealBox
{
    /// <summary>The largest plaintext: 1 MiB.</summary>
    public const int MaxPlaintext = 1 << 20;

    public const byte Version = 1;

    private const int KeyBytes = 32;
    private const int NonceBytes = 12;
    public const int TagBytes = 16;

    public static byte[] Seal(ReadOnlySpan<byte> header, KeyDerivation secret, ReadOnlySpan<byte> plaintext, SealContext context)
    {
        RequireBounded(plaintext.Length, MaxPlaintext);
        var envelope = new byte[header.Length + plaintext.Length + TagBytes];
        header.CopyTo(envelope);
        var body = envelope.AsSpan(header.Length);
        var derived = secret.Derive(KeyBytes + NonceBytes);
        using var cipher = new AesGcm(derived.AsSpan(0, KeyBytes), TagBytes);
        cipher.Encrypt(
            derived.AsSpan(KeyBytes),
            plaintext,
            body[..plaintext.Length],
            body[plaintext.Length..],
            [.. header, .. context.Bytes]
        );
        CryptographicOperations.ZeroMemory(derived);
        return envelope;
    }

    public static byte[] Open(ReadOnlySpan<byte> envelope, int headerBytes, KeyDerivation secret, SealContext context)
    {
        var header = envelope[..headerBytes];
        var body = envelope[headerBytes..];
        var plaintext = new byte[body.Length - TagBytes];
        var derived = secret.Derive(KeyBytes + NonceBytes);
        try
        {
            using var cipher = new AesGcm(derived.AsSpan(0, KeyBytes), TagBytes);
            cipher.Decrypt(
                derived.AsSpan(KeyBytes),
                body[..^TagBytes],
                body[^TagBytes..],
                plaintext,
                [.. header, .. context.Bytes]
            );
            return plaintext;
        }
        catch (AuthenticationTagMismatchException e)
        {
            throw Tampered(e);
        }
        finally
        {
            CryptographicOperations.ZeroMemory(derived);
        }
    }

    /// <summary>Validates the size, format version and kind of an encrypted value before any key is used.</summary>
    public static void RequireEnvelope(ReadOnlySpan<byte> envelope, int headerBytes, byte kind)
    {
        RequireBounded(envelope.Length, headerBytes + MaxPlaintext + TagBytes);
        if (envelope.Length < headerBytes + TagBytes)
        {
            throw new SealException(
                SealFault.Truncated,
                $"The encrypted value is truncated: it has only {envelope.Length} bytes."
            );
        }

        if (envelope[0] != Version || envelope[1] != kind)
        {
            throw new SealException(
                SealFault.Unknown,
                $"The encrypted value has version {envelope[0]}, kind {envelope[1]}; expected version {Version}, kind {kind}."
            );
        }
    }

    public static SealException Tampered(Exception cause) =>
        new(
            SealFault.Tampered,
            "The value cannot be decrypted: it was modified, or was encrypted for another purpose or with another key.",
            cause
        );

    private static void RequireBounded(int length, int bound)
    {
        if (length > bound)
        {
            throw new SealException(
                SealFault.TooLarge,
                $"The value has {length} bytes; at most {bound} can be encrypted or decrypted."
            );
        }
    }
}

/// <summary>Why encryption or decryption failed.</summary>
public enum SealFault
{
    /// <summary>The encrypted value is shorter than its header and authentication tag.</summary>
    Truncated,

    /// <summary>The encrypted value has an unexpected format version or kind.</summary>
    Unknown,

    /// <summary>The value was encrypted with a different key.</summary>
    OtherKey,

    /// <summary>The encrypted data was modified, or was decrypted with the wrong context or private key.</summary>
    Tampered,

    /// <summary>The value exceeds the size limit.</summary>
    TooLarge,

    /// <summary>The recipient's public key is not a P-256 key.</summary>
    BadKey,
}

/// <summary>Encryption or decryption failed. The message never contains any of the content.</summary>
public sealed class SealException(SealFault fault, string message, Exception? inner = null) : Exception(message, inner)
{
    public SealFault Fault { get; } = fault;
}

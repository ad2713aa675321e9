using System.Buffers.Text;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Pryvd.Identity;

/// <summary>
/// The SHA-256 hash of the cluster's CA certificate. A joining node uses it to verify the cluster on first contact.
/// </summary>
public sealed class AuthorityFingerprint : IEquatable<AuthorityFingerprint>
{
    private const int Length = 32;

    private readonly byte[] _bytes;

    private AuthorityFingerprint(byte[] bytes) => _bytes = bytes;

    public static AuthorityFingerprint From(X509Certificate2 authority) => FromEncoded(authority.RawData);

    public static AuthorityFingerprint FromEncoded(ReadOnlySpan<byte> der) => new(SHA256.HashData(der));

    /// <summary>Parses the format that <see cref="ToString"/> writes. Returns null for anything else.</summary>
    public static AuthorityFingerprint? Parse(ReadOnlySpan<char> text)
    {
        var decoded = new byte[Length];
        var isValid = Base64Url.IsValid(text, out var length) && length == Length;
        return isValid && Base64Url.TryDecodeFromChars(text, decoded, out _) ? new AuthorityFingerprint(decoded) : null;
    }

    public bool Equals(AuthorityFingerprint? other) =>
        other is not null && CryptographicOperations.FixedTimeEquals(_bytes, other._bytes);

    public override bool Equals(object? obj) => Equals(obj as AuthorityFingerprint);

    public override int GetHashCode() => BitConverter.ToInt32(_bytes);

    /// <summary>Formats the fingerprint as 43 characters of URL-safe base64.</summary>
    public override string ToString() => Base64Url.EncodeToString(_bytes);
}

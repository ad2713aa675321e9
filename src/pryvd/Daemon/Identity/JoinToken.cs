using System.Buffers.Text;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Pryvd.Identity;

/// <summary>
/// A token that lets one node join the cluster. Its format is pryvd1.ID.SECRET.FINGERPRINT.CHECK. The CA fingerprint lets the
/// node verify the cluster before it reveals the secret. The checksum distinguishes a typo from a wrong token.
/// <see cref="ToString"/> hides the secret.
/// </summary>
public sealed class JoinToken
{
    private const string Prefix = "pryvd1";
    private const string IdAlphabet = "0123456789abcdefghjkmnpqrstvwxyz";
    private const int IdLength = 10;
    private const int SecretBytes = 24;
    private const int SecretLength = 32;
    private const int FingerprintLength = 43;
    private const int ChecksumLength = 8;
    private const int MaxLength = 256;

    // Error messages show at most this many characters of a token, so that a malformed token does not leak its secret.
    private const int ShownLength = 8;

    private readonly string _secret;

    private JoinToken(string id, string secret, AuthorityFingerprint authority)
    {
        Id = id;
        _secret = secret;
        Authority = authority;
    }

    private static ReadOnlySpan<byte> Info => "pryvd join token of a request v1"u8;

    /// <summary>The public name of the token, 10 characters.</summary>
    public string Id { get; }

    public AuthorityFingerprint Authority { get; }

    public static JoinToken Create(AuthorityFingerprint authority) =>
        new(
            RandomNumberGenerator.GetString(IdAlphabet, IdLength),
            Base64Url.EncodeToString(RandomNumberGenerator.GetBytes(SecretBytes)),
            authority
        );

    /// <summary>
    /// Derives the join token from the id of the request that creates it. A retried request therefore gets the same token,
    /// whichever node answers it.
    /// </summary>
    /// <param name="clusterKey">
    /// The cluster's secret encryption key. Without this key, the request id reveals nothing about the token.
    /// </param>
    /// <param name="requestId">
    /// The id of the request that creates the token. The id is random, so each request gets a different token.
    /// </param>
    public static JoinToken Derive(AuthorityFingerprint authority, ReadOnlySpan<byte> clusterKey, string requestId)
    {
        var bytes = new KeyDerivation(clusterKey, Encoding.ASCII.GetBytes(requestId), Info).Derive(IdLength + SecretBytes);

        // The alphabet has 32 characters, which divides 256, so the modulo makes every character equally likely.
        var id = Array.ConvertAll(bytes[..IdLength], b => IdAlphabet[b % IdAlphabet.Length]);
        return new JoinToken(new string(id), Base64Url.EncodeToString(bytes.AsSpan(IdLength)), authority);
    }

    /// <summary>Parses a token, ignoring surrounding white space.</summary>
    /// <exception cref="IdentityException">The token is truncated, mistyped or of another version; the message says
    /// which.</exception>
    public static JoinToken Parse(string text)
    {
        var trimmed = text.Trim();
        var segments = trimmed.Split('.');
        if (FindError(trimmed, segments) is { } error)
        {
            throw new IdentityException(error);
        }

        var authority = AuthorityFingerprint.Parse(segments[3])
            ?? throw new IdentityException("The join token's authority fingerprint is malformed; create a new token.");
        return new JoinToken(segments[1], segments[2], authority);
    }

    /// <summary>Returns the full token including the secret. Only for showing to the operator.</summary>
    public string Reveal()
    {
        var body = $"{Prefix}.{Id}.{_secret}.{Authority}";
        return $"{body}.{ChecksumOf(body)}";
    }

    /// <summary>
    /// Returns the hash that the cluster stores instead of the token's secret. The token's id is part of the hashed data.
    /// </summary>
    public byte[] Hash() => SHA256.HashData(Encoding.ASCII.GetBytes($"pryvd join token v1\0{Id}\0{_secret}"));

    /// <summary>Compares the token with a stored hash in constant time.</summary>
    public bool Matches(ReadOnlySpan<byte> storedHash) => CryptographicOperations.FixedTimeEquals(Hash(), storedHash);

    public override string ToString() => $"{Prefix}.{Id}.***";

    private static string? FindError(string text, string[] segments) =>
        text switch
        {
            "" => "The join token is empty.",
            { Length: > MaxLength } => $"The join token has {text.Length} characters; a token has at most {MaxLength}.",
            _ when segments[0] != Prefix => PrefixError(segments[0]),
            _ when !text.All(IsTokenCharacter) => "The join token contains invalid characters; copy it again, on one line.",
            _ when !HasExpectedLengths(segments) => "The join token is incomplete; copy the whole token again.",
            _ when segments[4] != ChecksumOf(text[..^(ChecksumLength + 1)]) =>
                "The join token was mistyped (its checksum does not match); copy it again.",
            _ => null,
        };

    private static string PrefixError(string prefix) =>
        prefix.StartsWith("pryvd", StringComparison.Ordinal)
            ? $"The join token has the prefix '{Bounded(prefix)}', but this build supports only '{Prefix}'; run the same version as the cluster."
            : $"This is not a join token: a token begins with '{Prefix}.'.";

    private static string Bounded(string text) => text.Length <= ShownLength ? text : text[..ShownLength] + "…";

    private static bool HasExpectedLengths(string[] segments) =>
        segments.Length == 5
        && segments[1].Length == IdLength
        && segments[2].Length == SecretLength
        && segments[3].Length == FingerprintLength
        && segments[4].Length == ChecksumLength;

    private static bool IsTokenCharacter(char c) => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_';

    private static string ChecksumOf(string body)
    {
        var crc = 0u;
        foreach (var c in body)
        {
            crc = System.Numerics.BitOperations.Crc32C(crc, (byte)c);
        }

        return crc.ToString("x8", CultureInfo.InvariantCulture);
    }
}

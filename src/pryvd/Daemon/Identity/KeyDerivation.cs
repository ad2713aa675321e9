using System.Security.Cryptography;

namespace Pryvd.Identity;

/// <summary>The inputs from which HKDF-SHA256 (RFC 5869) derives the key and the nonce for one encrypted value.</summary>
/// <param name="secret">Input key material.</param>
/// <param name="salt">The salt, which must be new for each encrypted value.</param>
/// <param name="info">The HKDF context string, which makes the keys derived from one secret differ for each purpose.</param>
internal readonly ref struct KeyDerivation(ReadOnlySpan<byte> secret, ReadOnlySpan<byte> salt, ReadOnlySpan<byte> info)
{
    private readonly ReadOnlySpan<byte> _secret = secret;
    private readonly ReadOnlySpan<byte> _salt = salt;
    private readonly ReadOnlySpan<byte> _info = info;

    public byte[] Derive(int length)
    {
        var output = new byte[length];
        HKDF.DeriveKey(HashAlgorithmName.SHA256, _secret, output, _salt, _info);
        return output;
    }
}

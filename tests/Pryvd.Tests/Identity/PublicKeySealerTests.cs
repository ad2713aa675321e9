using System.Security.Cryptography;
using FsCheck;
using FsCheck.Fluent;
using Pryvd.Identity;

namespace Pryvd.Tests.Identity;

public sealed class PublicKeySealerTests : IDisposable
{
    private static readonly SealContext Context = SealContext.Variable("cluster", "db/password");

    private readonly ECDiffieHellman receiver = ECDiffieHellman.Create(ECCurve.NamedCurves.nistP256);

    private byte[] PublicKey => receiver.ExportSubjectPublicKeyInfo();

    [Fact]
    public void A_value_sealed_for_a_key_opens_with_that_key() =>
        Check.QuickThrowOnFailure(
            Prop.ForAll<byte[]>(secret =>
                PublicKeySealer.Open(receiver, PublicKeySealer.SealFor(PublicKey, secret, Context), Context).SequenceEqual(secret)
            )
        );

    [Fact]
    public void Sealing_the_same_value_twice_gives_different_envelopes() =>
        Assert.NotEqual(PublicKeySealer.SealFor(PublicKey, "a"u8, Context), PublicKeySealer.SealFor(PublicKey, "a"u8, Context));

    [Fact]
    public void An_envelope_with_any_byte_changed_does_not_open()
    {
        var envelope = PublicKeySealer.SealFor(PublicKey, "secret"u8, Context);
        for (var i = 0; i < envelope.Length; i++)
        {
            var changed = envelope.ToArray();
            changed[i] ^= 1;
            var e = Assert.Throws<SealException>(() => PublicKeySealer.Open(receiver, changed, Context));
            Assert.Equal(i < 2 ? SealFault.Unknown : SealFault.Tampered, e.Fault);
        }
    }

    [Fact]
    public void An_envelope_cut_off_anywhere_does_not_open()
    {
        var envelope = PublicKeySealer.SealFor(PublicKey, "secret"u8, Context);
        for (var length = 0; length < envelope.Length; length++)
        {
            var e = Assert.Throws<SealException>(() => PublicKeySealer.Open(receiver, envelope.AsSpan(0, length), Context));
            Assert.True(e.Fault is SealFault.Truncated or SealFault.Tampered);
        }
    }

    [Fact]
    public void Neither_another_key_nor_another_context_opens_it()
    {
        using var other = ECDiffieHellman.Create(ECCurve.NamedCurves.nistP256);
        var envelope = PublicKeySealer.SealFor(PublicKey, "secret"u8, Context);

        Assert.Equal(
            SealFault.Tampered,
            Assert.Throws<SealException>(() => PublicKeySealer.Open(other, envelope, Context)).Fault
        );
        var moved = SealContext.Variable("cluster", "db/passwor");
        Assert.Equal(
            SealFault.Tampered,
            Assert.Throws<SealException>(() => PublicKeySealer.Open(receiver, envelope, moved)).Fault
        );
    }

    [Fact]
    public void Contexts_with_the_same_concatenation_are_still_different()
    {
        var envelope = PublicKeySealer.SealFor(PublicKey, "x"u8, SealContext.Variable("node/a", "b"));

        Assert.Throws<SealException>(() => PublicKeySealer.Open(receiver, envelope, SealContext.Variable("node/", "ab")));
    }

    [Fact]
    public void Oversized_input_is_refused_when_sealing_and_when_opening()
    {
        var limit = new byte[1 << 20];
        Assert.Equal(limit, PublicKeySealer.Open(receiver, PublicKeySealer.SealFor(PublicKey, limit, Context), Context));

        var over = new byte[limit.Length + 1];
        Assert.Equal(
            SealFault.TooLarge,
            Assert.Throws<SealException>(() => PublicKeySealer.SealFor(PublicKey, over, Context)).Fault
        );
        var huge = new byte[2 * limit.Length];
        Assert.Equal(SealFault.TooLarge, Assert.Throws<SealException>(() => PublicKeySealer.Open(receiver, huge, Context)).Fault);
    }

    [Fact]
    public void Sealing_accepts_only_P256_keys()
    {
        using var large = ECDiffieHellman.Create(ECCurve.NamedCurves.nistP384);
        byte[][] keys =
        [
            [],
            [1, 2, 3],
            large.ExportSubjectPublicKeyInfo(),
            [.. PublicKey, 0],
        ];

        Assert.All(keys, key =>
            Assert.Equal(SealFault.BadKey, Assert.Throws<SealException>(() => PublicKeySealer.SealFor(key, "x"u8, Context)).Fault)
        );
    }

    public void Dispose() => receiver.Dispose();
}

using System.Text;
using Pryvd.Identity;

namespace Pryvd.Tests.Fuzz;

/// <summary>G6: a modified token or recovery key either parses to the original value or is rejected with a reason.</summary>
[Trait("Category", "Fuzz")]
public sealed class SecretTextFuzzTests
{
    [Fact]
    public Task A_mutated_token_is_read_as_the_original_or_rejected() => FuzzRuns.EachAsync(3000, random =>
        {
            var token = JoinToken.Create(AuthorityFingerprint.FromEncoded("an authority"u8));
            var text = Latin(Mutated.From(Encoding.Latin1.GetBytes(token.Reveal()), random));
            var read = ParseOrNull(() => JoinToken.Parse(text));
            Assert.True(
                read is null || (read.Id == token.Id && read.Authority.Equals(token.Authority) && read.Matches(token.Hash())),
                text
            );
        });

    [Fact]
    public Task A_mutated_recovery_key_is_read_as_the_original_or_rejected() => FuzzRuns.EachAsync(300, random =>
        {
            using var key = RecoveryKey.Create();
            var text = Latin(Mutated.From(Encoding.Latin1.GetBytes(key.Write("demo", "c1")), random));
            using var read = ParseOrNull(() => RecoveryKey.Read(text));
            Assert.True(read is null || read.PublicKey.AsSpan().SequenceEqual(key.PublicKey), text);
        });

    private static string Latin(byte[] bytes) => Encoding.Latin1.GetString(bytes);

    private static T? ParseOrNull<T>(Func<T> read)
        where T : class
    {
        try
        {
            return read();
        }
        catch (IdentityException rejection)
        {
            Assert.NotEmpty(rejection.Message);
            return null;
        }
    }
}

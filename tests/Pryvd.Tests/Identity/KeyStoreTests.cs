using Pryvd.Identity;

namespace Pryvd.Tests.Identity;

public sealed class KeyStoreTests : IDisposable
{
    private readonly TestCluster cluster = new();
    private readonly TemporaryFolder folder = new();

    [Fact]
    public void The_text_of_the_recovery_key_recovers_the_cluster_keys()
    {
        using var recovery = RecoveryKey.Create();
        using var keys = NewKeys();
        var wrapped = keys.WrapFor(recovery.PublicKey, "c1");

        Assert.StartsWith("Recovery key of the pryvd cluster blue (c1).", recovery.Write("blue", "c1"), StringComparison.Ordinal);
        using var read = RecoveryKey.Read(recovery.Write("blue", "c1"));
        using var unwrapped = ClusterKeys.Unwrap(read, wrapped, "c1");

        Assert.Equal(keys.AuthorityKey, unwrapped.AuthorityKey);
        Assert.Equal(keys.SealingKey, unwrapped.SealingKey);
    }

    [Fact]
    public void Another_recovery_key_or_cluster_does_not_unwrap_them()
    {
        using var recovery = RecoveryKey.Create();
        using var other = RecoveryKey.Create();
        using var keys = NewKeys();
        var wrapped = keys.WrapFor(recovery.PublicKey, "c1");

        Assert.Throws<SealException>(() => ClusterKeys.Unwrap(other, wrapped, "c1"));
        Assert.Throws<SealException>(() => ClusterKeys.Unwrap(recovery, wrapped, "c2"));
    }

    [Fact]
    public void Arbitrary_data_sealed_for_the_public_recovery_key_is_not_accepted_as_keys()
    {
        using var recovery = RecoveryKey.Create();
        var forged = PublicKeySealer.SealFor(recovery.PublicKey, [0xff, 0xff, 0xff], SealContext.ForClusterKeys("c1"));

        Assert.Equal(SealFault.Unknown, Assert.Throws<SealException>(() => ClusterKeys.Unwrap(recovery, forged, "c1")).Fault);
    }

    [Theory]
    [InlineData("")]
    [InlineData("not a key")]
    [InlineData("-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----")]
    [InlineData("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----")]
    public void An_invalid_recovery_key_is_rejected(string text) =>
        Assert.Throws<IdentityException>(() => RecoveryKey.Read(text));

    [Fact]
    public void The_recovery_key_does_not_print_itself()
    {
        using var recovery = RecoveryKey.Create();

        Assert.DoesNotContain("BEGIN", recovery.ToString());
    }

    [Fact]
    public void Cluster_keys_are_stored_and_dropped()
    {
        var keyStore = new ClusterKeyStore(folder.In("custody"));
        using var keys = NewKeys();

        Assert.False(keyStore.Exists);
        keyStore.Store(keys, cluster.Authority.Certificate.RawData);
        Assert.True(keyStore.Exists);
        using var read = keyStore.Load();
        Assert.Equal(keys.AuthorityKey, read.AuthorityKey);
        Assert.Equal(keys.SealingKey, read.SealingKey);

        keyStore.Drop();
        Assert.False(keyStore.Exists);
        Assert.False(Directory.Exists(folder.In("custody")));
    }

    [Fact]
    public void Keys_of_another_cluster_are_rejected_and_nothing_is_stored()
    {
        using var other = new TestCluster("c2");
        var keyStore = new ClusterKeyStore(folder.In("custody"));
        using var keys = NewKeys();

        Assert.Throws<IdentityException>(() => keyStore.Store(keys, other.Authority.Certificate.RawData));
        Assert.False(Directory.Exists(folder.In("custody")));
    }

    public void Dispose()
    {
        folder.Dispose();
        cluster.Dispose();
    }

    private ClusterKeys NewKeys() => new(cluster.Authority.ExportKey(), ClusterSealer.NewKey());
}

using Pryvd.Hosting;
using Pryvd.Identity;

namespace Pryvd.Tests.Identity;

public sealed class KeyFileTests : IDisposable
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private readonly TemporaryFolder folder = new();

    [Fact]
    public void A_key_of_another_user_is_refused() =>
        Assert.Contains("chown 100 key", KeyFile.FindPermissionError("key", new FileStat(101, 100, OwnerOnly), 100));

    [Fact]
    public void A_key_of_the_daemons_own_user_or_of_root_is_read()
    {
        Assert.Null(KeyFile.FindPermissionError("key", new FileStat(100, 100, OwnerOnly), 100));
        Assert.Null(KeyFile.FindPermissionError("key", new FileStat(0, 0, UnixFileMode.UserRead), 100));
    }

    [Fact]
    public void A_key_with_any_group_or_other_permission_is_refused()
    {
        for (var bit = 1; bit < 0x40; bit <<= 1)
        {
            Assert.NotNull(KeyFile.FindPermissionError("key", new FileStat(100, 100, OwnerOnly | (UnixFileMode)bit), 100));
        }
    }

    [Fact]
    public void Mode_and_owner_of_a_file_are_read_from_the_kernel()
    {
        File.WriteAllText(folder.In("f"), "");
        File.SetUnixFileMode(folder.In("f"), UnixFileMode.UserRead | UnixFileMode.OtherExecute);

        using var handle = File.OpenHandle(folder.In("f"));
        var stat = FileStat.FromHandle(handle);

        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.OtherExecute, stat.Mode);
        Assert.Equal(Libc.EffectiveUser(), stat.Owner);
    }

    [Fact]
    public void An_oversized_or_missing_key_is_refused()
    {
        File.WriteAllBytes(folder.In("k"), new byte[100_000]);
        File.SetUnixFileMode(folder.In("k"), OwnerOnly);

        Assert.Contains("at most", Assert.Throws<IdentityException>(() => KeyFile.Read(folder.In("k"))).Message);
        Assert.Contains("cannot be read", Assert.Throws<IdentityException>(() => KeyFile.Read(folder.In("none"))).Message);
    }

    public void Dispose() => folder.Dispose();
}

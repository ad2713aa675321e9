using Pryvd.Store;

namespace Pryvd.Tests.Store;

/// <summary>Tests local.db, which holds the data that belongs only to this node.</summary>
public sealed class LocalStoreTests : IDisposable
{
    private readonly Folder folder = new();

    public void Dispose() => folder.Dispose();

    [Fact]
    public void Values_survive_reopening()
    {
        using (var store = LocalStore.Open(folder.File("local.db")))
        {
            store.Put("epoch", new byte[] { 1 });
            store.Put("epoch", new byte[] { 2, 0, 3 });
            store.Put("gone", new byte[] { 1 });
            store.Delete("gone");
            store.Put("empty", ReadOnlyMemory<byte>.Empty);
        }

        using var again = LocalStore.Open(folder.File("local.db"));
        Assert.Equal([2, 0, 3], again.Get("epoch")!);
        Assert.Null(again.Get("gone"));
        Assert.Equal([], again.Get("empty")!);
    }

    [Fact]
    public void Only_the_owner_can_read_the_database_and_its_WAL()
    {
        using var store = LocalStore.Open(folder.File("local.db"));
        store.Put("secret", new byte[] { 1 });
        var files = Directory.GetFiles(folder.Path, "local.db*");
        Assert.Contains(files, file => file.EndsWith("-wal", StringComparison.Ordinal));
        Assert.All(files, file => Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file)));
    }

    [Fact]
    public void A_value_over_the_limit_is_refused()
    {
        using var store = LocalStore.Open(folder.File("local.db"));
        Assert.Throws<ArgumentException>(() => store.Put("big", new byte[LocalStore.MaxValueBytes + 1]));
    }

    [Fact]
    public void A_file_of_another_kind_is_refused()
    {
        using (var state = StateStore.Open(folder.Path)) { }

        Assert.Throws<StoreException>(() => LocalStore.Open(folder.File("state-0.db")));
        File.WriteAllText(folder.File("text"), new string('x', 5_000));
        Assert.Throws<StoreException>(() => LocalStore.Open(folder.File("text")));
    }
}

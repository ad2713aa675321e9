using Pryvd.Agent.Data;

namespace Pryvd.Tests.Agent.Data;

public sealed class LostFilesTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("pryvd-lost-").FullName;

    public LostFilesTests()
    {
        Directory.CreateDirectory($"{Old}/uploads/2027");
        Directory.CreateDirectory(Live);
    }

    private string Old => $"{_root}/old";

    private string Live => $"{_root}/live";

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void Missing_files_return_with_their_folders_and_modes_and_others_are_only_listed()
    {
        File.WriteAllText($"{Old}/uploads/2027/café.png", new string('x', 3_000_000));
        File.WriteAllText($"{Old}/uploads/empty", "");
        File.WriteAllText($"{Old}/database", "old");
        File.WriteAllText($"{Old}/{HomeMarker.FileName}", "{}");
        File.WriteAllText($"{Live}/database", "newer");
        File.SetUnixFileMode(
            $"{Old}/uploads",
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute | UnixFileMode.GroupRead
        );

        var lost = LostFiles.Compare(Live, LostFiles.List(Old, sinceMs: 0)).ToList();
        Assert.Equal(
            [("database", false), ("uploads/2027/café.png", true), ("uploads/empty", true)],
            lost.Select(file => (file.DisplayPath, file.IsMissing))
        );
        Assert.Empty(LostFiles.List(Old, DateTimeOffset.UtcNow.AddMinutes(1).ToUnixTimeMilliseconds()));

        Recover(lost.FindAll(file => file.IsMissing));

        Assert.Equal(File.ReadAllText($"{Old}/uploads/2027/café.png"), File.ReadAllText($"{Live}/uploads/2027/café.png"));
        Assert.Equal(File.GetUnixFileMode($"{Old}/uploads"), File.GetUnixFileMode($"{Live}/uploads"));
        Assert.Equal(["database"], LostFiles.Compare(Live, LostFiles.List(Old, sinceMs: 0)).Select(file => file.Path));
    }

    [Theory]
    [InlineData("notes.db-wal", "notes.db", false)]
    [InlineData("app/notes-journal", "app/notes", false)]
    [InlineData("notes.db", "notes.db-wal", false)]
    [InlineData("db/journal/WiredTigerLog.0000000001", "db/WiredTiger", false)]
    [InlineData("db/base/5/16384", "db/PG_VERSION", false)]
    [InlineData("db/shop/orders.frm", "db/ibdata1", false)]
    [InlineData("db/000012.log", "db/CURRENT db/LOCK", false)]
    [InlineData("redis/appendonly.aof.1.incr.aof", "redis/appendonly.aof.2.incr.aof", false)]
    [InlineData("a.git/refs/heads/main", "a.git/HEAD a.git/objects/x a.git/refs/x", false)]
    [InlineData("uploads/logo.png", "db/PG_VERSION", true)]
    [InlineData("logo.png", "notes.db notes.db-wal", true)]
    [InlineData("travel-journal", "notes.db", true)]
    public void A_file_of_a_live_database_does_not_count_as_missing(string lost, string live, bool isMissing)
    {
        foreach (var path in live.Split(' ').Select(name => $"{Live}/{name}").Append($"{Old}/{lost}"))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllText(path, "x");
        }

        Assert.Equal(isMissing, Assert.Single(LostFiles.Compare(Live, LostFiles.List(Old, sinceMs: 0))).IsMissing);
    }

    [Fact]
    public void A_file_that_appeared_meanwhile_is_not_overwritten()
    {
        File.WriteAllText($"{Old}/note", "old");
        var lost = LostFiles.List(Old, sinceMs: 0);
        File.WriteAllText($"{Live}/note", "new");

        Assert.Throws<IOException>(() => Recover(lost));

        Assert.Equal("new", File.ReadAllText(Assert.Single(Directory.GetFiles(Live))));
    }

    [Fact]
    public void A_link_in_the_live_data_is_not_followed()
    {
        File.WriteAllText($"{Old}/uploads/2027/file", "x");
        var outside = Directory.CreateDirectory($"{_root}/outside").FullName;
        Directory.CreateSymbolicLink($"{Live}/uploads", outside);

        Assert.Throws<IOException>(() => Recover(LostFiles.List(Old, sinceMs: 0)));

        Assert.Empty(Directory.GetFileSystemEntries(outside));
    }

    private void Recover(List<LostFile> files)
    {
        var sent = new MemoryStream();
        LostFiles.Send(Old, files, sent);
        LostFiles.Receive(Live, new MemoryStream(sent.ToArray()));
    }
}

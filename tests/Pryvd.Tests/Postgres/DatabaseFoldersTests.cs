using Pryvd.Agent.Conversion;

namespace Pryvd.Tests.Postgres;

public sealed class DatabaseFoldersTests : IDisposable
{
    private const string Volume = "/pgdata";

    private readonly string _root = Directory.CreateTempSubdirectory("pryvd-conversion-").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData(Volume, Volume)]
    [InlineData(Volume, Volume + "/18/docker")]
    [InlineData(Volume + "/17/docker", Volume + "/18/docker")]
    public void A_switch_and_its_return_finish_after_an_interruption_at_any_change(string old, string target)
    {
        for (var (change, wasInterrupted) = (1, true); wasInterrupted; change++)
        {
            var home = $"{_root}/{change}";
            var folders = new DatabaseFolders(home, "db");
            Fill(home + old, 17);
            var before = List(home + Volume);
            Fill(folders.CreateLoading(), 18);

            wasInterrupted = Interrupt(home, change, broken => broken.Switch(old, kept: null, target, Volume, nowMs: 1));
            Assert.Equal(
                before.Select(line => line.Replace(home + old, home + target).Replace("=17", "=18")),
                List(home + Volume)
            );
            Assert.True(folders.IsUnused(target));

            File.WriteAllText($"{home}{target}/global/pg_control", "started");
            Assert.False(folders.IsUnused(target));
            wasInterrupted |= Interrupt(home, change, broken =>
                broken.Switch(target, folders.FindKept(17), old, Volume, nowMs: 2)
            );
            Assert.Equal(before, List(home + Volume));
            Assert.False(target != old && Directory.Exists($"{home}{Volume}/18"));
            Assert.Empty(DatabaseFolders.FindKeptBefore(home, 2));
            Assert.Equal(
                "started",
                File.ReadAllText($"{Assert.Single(DatabaseFolders.FindKeptBefore(home, 3))}/global/pg_control")
            );
        }
    }

    [Fact]
    public void An_unfinished_load_is_deleted()
    {
        var folders = new DatabaseFolders(_root, "db");
        Fill(_root + Volume, 17);
        var loading = folders.CreateLoading();
        Fill(loading, 18);
        folders.Recover();
        Assert.Equal((false, 17), (Directory.Exists(loading), folders.MajorOf(Volume)));
    }

    [Fact]
    public void A_link_is_no_data_directory()
    {
        Fill($"{_root}/elsewhere", 17);
        Directory.CreateDirectory($"{_root}/home{Volume}");
        Directory.CreateSymbolicLink($"{_root}/home{Volume}/data", $"{_root}/elsewhere");
        Assert.Equal(0, new DatabaseFolders($"{_root}/home", "db").MajorOf($"{Volume}/data"));
    }

    private static bool Interrupt(string home, int change, Action<DatabaseFolders> work)
    {
        var changes = 0;
        var failure = Record.Exception(() =>
            work(
                new DatabaseFolders(home, "db")
                {
                    OnChanged = () => new CancellationToken(++changes == change).ThrowIfCancellationRequested(),
                }
            )
        );
        Assert.True(failure is null or OperationCanceledException, $"{failure}");
        new DatabaseFolders(home, "db").Recover();
        return failure is not null;
    }

    private static void Fill(string folder, int major)
    {
        Directory.CreateDirectory($"{folder}/global");
        foreach (var file in new[] { "PG_VERSION", "global/pg_control", "pg_hba.conf" })
        {
            File.WriteAllText($"{folder}/{file}", $"{major}\n");
        }
    }

    private static List<string> List(string folder) =>
        [
            .. Directory
                .GetFiles(folder, "*", SearchOption.AllDirectories)
                .Order()
                .Select(file => $"{file}={File.ReadAllText(file)}"),
        ];
}

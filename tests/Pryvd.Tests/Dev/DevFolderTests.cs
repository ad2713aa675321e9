using Pryvd.Cli;
using Pryvd.Dev;
using Pryvd.Tests.Cli;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Dev;

public sealed class DevFolderTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void The_data_lies_in_the_home_of_a_person_and_where_others_can_pass_for_root()
    {
        var home = _folder.In("home");
        Directory.CreateDirectory(home);
        Assert.Equal((Path.Combine(home, ".local/state/pryvd-dev"), "/var/lib/pryvd-dev", "/state/pryvd-dev"),
            (DevFolder.Default(null, home, isRoot: false), DevFolder.Default("", home, isRoot: true), DevFolder.Default("/state", home, isRoot: true)));

        var former = Directory.CreateDirectory(Path.Combine(home, ".local/state/pryvd-dev")).FullName;
        Assert.Equal(former, DevFolder.Default(null, home, isRoot: true));
    }

    [Fact]
    public void Without_a_home_nothing_is_put_into_the_present_folder() =>
        Assert.Contains("pryvd dev --data-dir PATH", Assert.Throws<DevException>(() => DevFolder.Default(null, _folder.In("nowhere"), isRoot: false)).Message, StringComparison.Ordinal);

    [Fact]
    public void What_root_makes_can_be_passed_and_a_closed_folder_above_is_named()
    {
        var above = Directory.CreateDirectory(_folder.In("above"), UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute).FullName;
        var made = Path.Combine(above, "dev");
        DevFolder.Make(made, isRoot: true);
        Assert.NotNull(DevFolder.Closed(made));
        Assert.True(File.GetUnixFileMode(made).HasFlag(UnixFileMode.OtherExecute));
        Assert.False(File.GetUnixFileMode(made).HasFlag(UnixFileMode.OtherRead));
    }

    [Fact]
    public async Task A_reset_removes_the_data_of_nodes_and_leaves_all_alone_where_somebody_else_has_such_a_folder()
    {
        File.WriteAllText(Path.Combine(Directory.CreateDirectory(_folder.In("n1")).FullName, "version"), "{}");
        File.WriteAllText(Path.Combine(Directory.CreateDirectory(_folder.In("n2")).FullName, "thesis"), "");
        var run = await CliRun.Of(null, "dev", "--data-dir", _folder.Path, "--reset");

        Assert.Equal(ExitCode.Conflict, run.ExitCode);
        Assert.Contains($"{_folder.In("n2")} is not the data of a node", run.Error.ToString(), StringComparison.Ordinal);
        Assert.Equal((true, true), (Directory.Exists(_folder.In("n1")), File.Exists(_folder.In("n2/thesis"))));

        Directory.Delete(_folder.In("n2"), recursive: true);
        DevCluster.Reset(_folder.Path);
        Assert.False(Directory.Exists(_folder.In("n1")));
    }

    /// <summary>A second start would otherwise stop the running instances and, with --reset, delete their data.</summary>
    [Fact]
    public async Task A_second_start_beside_one_that_runs_is_refused_and_changes_nothing()
    {
        using var folder = new TemporaryFolder();
        Directory.CreateDirectory(folder.In("n1"));
        using (DevFolder.Take(folder.Path))
        {
            var run = await CliRun.Of(null, "dev", "--data-dir", folder.Path, "--reset");

            Assert.Equal(ExitCode.Conflict, run.ExitCode);
            Assert.Contains($"is running with the data in {folder.Path}, as process {Environment.ProcessId}", run.Error.ToString(), StringComparison.Ordinal);
            Assert.True(Directory.Exists(folder.In("n1")));
        }

        DevFolder.Take(folder.Path).Dispose();
    }
}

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
    public void The_default_folder_is_in_the_home_directory_or_for_root_in_var_lib()
    {
        var home = _folder.In("home");
        Directory.CreateDirectory(home);
        Assert.Equal(
            (Path.Combine(home, ".local/state/pryvd-dev"), "/var/lib/pryvd-dev", "/state/pryvd-dev"),
            (
                DevFolder.Default(null, home, isRoot: false),
                DevFolder.Default("", home, isRoot: true),
                DevFolder.Default("/state", home, isRoot: true)
            )
        );

        var existing = Directory.CreateDirectory(Path.Combine(home, ".local/state/pryvd-dev")).FullName;
        Assert.Equal(existing, DevFolder.Default(null, home, isRoot: true));
    }

    [Fact]
    public void Without_a_home_directory_the_current_directory_is_not_used() =>
        Assert.Contains(
            "pryvd dev --data-dir PATH",
            Assert.Throws<DevException>(() => DevFolder.Default(null, _folder.In("nowhere"), isRoot: false)).Message,
            StringComparison.Ordinal
        );

    [Fact]
    public void A_folder_created_by_root_is_traversable_and_a_closed_parent_is_reported()
    {
        var above = Directory
            .CreateDirectory(_folder.In("above"), UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute)
            .FullName;
        var made = Path.Combine(above, "dev");
        DevFolder.Create(made, isRoot: true);
        Assert.NotNull(DevFolder.FindInaccessible(made));
        Assert.True(File.GetUnixFileMode(made).HasFlag(UnixFileMode.OtherExecute));
        Assert.False(File.GetUnixFileMode(made).HasFlag(UnixFileMode.OtherRead));
    }

    [Fact]
    public async Task A_reset_removes_node_data_but_removes_nothing_if_a_folder_is_foreign()
    {
        File.WriteAllText(Path.Combine(Directory.CreateDirectory(_folder.In("n1")).FullName, "version"), "{}");
        File.WriteAllText(Path.Combine(Directory.CreateDirectory(_folder.In("n2")).FullName, "thesis"), "");
        var run = await CliRun.RunAsync(null, "dev", "--data-dir", _folder.Path, "--reset");

        Assert.Equal(ExitCode.Conflict, run.ExitCode);
        Assert.Contains($"{_folder.In("n2")} is not a node's data folder", run.Error.ToString(), StringComparison.Ordinal);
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
        using (DevFolder.Acquire(folder.Path))
        {
            var run = await CliRun.RunAsync(null, "dev", "--data-dir", folder.Path, "--reset");

            Assert.Equal(ExitCode.Conflict, run.ExitCode);
            Assert.Contains(
                $"is running with the data in {folder.Path}, as process {Environment.ProcessId}",
                run.Error.ToString(),
                StringComparison.Ordinal
            );
            Assert.True(Directory.Exists(folder.In("n1")));
        }

        DevFolder.Acquire(folder.Path).Dispose();
    }
}

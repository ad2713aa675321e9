using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Operations.Work;
using Pryvd.Tests.Agent.Drivers;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Operations;

/// <summary>
/// S5, invariant 11: a backup replaces a home, and can be rolled back, even if the daemon dies between any two steps.
/// </summary>
public sealed class HomeSwapperTests : IDisposable
{
    private const long Job = 7;
    private static readonly DateTimeOffset Now = new(2026, 5, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly TemporaryFolder _folder = new();
    private readonly MemoryRecords _records = ComponentCommandBuilder.Cluster();
    private readonly AgentPaths _paths;
    private readonly Assignment _assignment;

    public HomeSwapperTests()
    {
        _paths = new AgentPaths(_folder.Path);
        Assert.Equal("ok", _records.Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("a"))).Code);
        Assert.Empty(
            _records
                .Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "place", "a", 0, "n1")))
                .Refused
        );
        _assignment = _records.Assigned("a", 0);
        Fill(_paths.Home(_assignment.Instance), "present");
        HomeMarker.Write(_paths.Home(_assignment.Instance), "c1", _assignment, Now);
        Fill(_paths.Staging(_assignment.Instance, Job), "restored");
    }

    private HomeSwapper Homes => new(_paths, "c1");

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Restore_and_rollback_can_be_repeated_after_a_crash_at_any_point(bool diesBetween)
    {
        var (home, restored, previous) = (
            _paths.Home(_assignment.Instance),
            _paths.Staging(_assignment.Instance, Job),
            _paths.MovedAway(_assignment.Instance, Job)
        );
        if (diesBetween)
        {
            Directory.Move(home, previous);
        }

        Homes.Put(_assignment, Job, Now);
        Homes.Put(_assignment, Job, Now);
        Assert.Equal("restored", Content(home));
        Assert.Equal(_assignment.Generation, HomeMarker.Read(home)!.Generation);
        Assert.Equal("present", Content(previous));

        if (diesBetween)
        {
            (HomeMarker.Read(home)! with { KeptUntil = Now.AddDays(1) }).Write(home);
            Directory.Move(home, restored);
        }

        // The restored data is kept after the rollback, because users may have written to it.
        Assert.Equal($"{home}.former-1", Homes.RollBack(_assignment, Job, Now));
        Homes.RollBack(_assignment, Job, Now);
        Assert.Equal(("restored", Now.AddDays(1)), (Content($"{home}.former-1"), HomeMarker.Read($"{home}.former-1")!.KeptUntil));
        Assert.Equal("present", Content(home));
        Assert.Null(HomeMarker.Read(home)!.KeptUntil);
        Assert.False(Directory.Exists(previous));
    }

    [Fact]
    public void A_disk_from_before_the_fetch_does_not_count_as_restored()
    {
        Directory.Delete(_paths.Staging(_assignment.Instance, Job), recursive: true);

        Assert.Throws<IOException>(() => Homes.Put(_assignment, Job, Now));
        Assert.Equal("present", Content(_paths.Home(_assignment.Instance)));
    }

    [Fact]
    public void Where_the_data_was_lost_the_backup_is_all_there_is()
    {
        Directory.Delete(_paths.Home(_assignment.Instance), recursive: true);
        Homes.Put(_assignment, Job, Now);
        Assert.Null(Homes.RollBack(_assignment, Job, Now));
        Assert.Equal("restored", Content(_paths.Home(_assignment.Instance)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_replica_starts_empty_and_its_old_data_is_kept_for_a_while(bool diesBetween)
    {
        var (home, restored, previous) = (
            _paths.Home(_assignment.Instance),
            _paths.Staging(_assignment.Instance, Job),
            _paths.MovedAway(_assignment.Instance, Job)
        );
        Directory.Delete(restored, recursive: true);
        Homes.Empty(_assignment, Job, Now);
        if (diesBetween)
        {
            Directory.Move(home, restored);
        }

        Homes.Empty(_assignment, Job, Now);
        Assert.Equal([HomeMarker.FileName], Directory.GetFiles(home).Select(Path.GetFileName));
        Assert.False(HomeMarker.Read(home)!.IsReturned);
        Assert.Equal(("present", true), (Content(previous), HomeMarker.Read(previous)!.KeptUntil > Now));
        Assert.Equal(0, RetentionRecord.Read(previous, FileStat.FromPath(previous)!.Inode)?.TimeMs);
    }

    /// <summary>The hook that copies the primary's data runs as the component's user.</summary>
    [RootFact]
    public void An_emptied_home_belongs_to_the_user_of_the_component()
    {
        Directory.Delete(_paths.Staging(_assignment.Instance, Job), recursive: true);
        Homes.Empty(_assignment with { Spec = _assignment.Spec with { User = "nobody" } }, Job, Now);
        Assert.Equal(UserAccount.Find("nobody").User, UserAccount.OwnerOf(_paths.Home(_assignment.Instance)));
    }

    private static void Fill(string folder, string content)
    {
        Directory.CreateDirectory(folder);
        File.WriteAllText(Path.Combine(folder, "data"), content);
    }

    private static string Content(string folder) => File.ReadAllText(Path.Combine(folder, "data"));
}

using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Model.Components;
using Pryvd.Tests.Agent.Core;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Runner;

/// <summary>
/// S9: a machine that was removed from the cluster eventually deletes the data of instances that now run elsewhere.
/// </summary>
public sealed class RemovedNodeCleanerTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    private RemovedNodeCleaner Removed =>
        new(new CopyCatalog(new AgentPaths(_folder.Path), "cluster-1", new("n1")), _folder.In("hours"));

    [Fact]
    public void A_removed_machine_also_deletes_standbys_and_retired_homes_but_no_orphans()
    {
        var paths = new AgentPaths(_folder.Path);
        string[] superseded = [paths.Standby(Make.Core0), paths.MovedAway(Make.Core0, 3), $"{paths.Home(Make.Core0)}.former-1"];
        string[] others = [$"{paths.Home(Make.Core0)}.mine", paths.Standby(new InstanceId("core", 1))];
        Array.ForEach([.. superseded, .. others], folder => Directory.CreateDirectory(folder));

        Assert.Contains("core/0", Removed.Prune(["core/0"], 1, _ => { }), StringComparison.Ordinal);
        Assert.All(superseded, folder => Assert.True(Directory.Exists(folder)));
        Removed.CountHour();

        Assert.Equal("", Removed.Prune(["core/0"], 1, _ => { }));
        Assert.Equal(others, Directory.GetDirectories($"{paths.Homes}/core").Order(StringComparer.Ordinal));
    }

    [Fact]
    public void S9_data_of_instances_that_run_elsewhere_is_reported_and_then_deleted_and_other_data_stays()
    {
        var paths = new AgentPaths(_folder.Path);
        var folders = new HomeFolders(paths, "cluster-1", TimeProvider.System);
        var (moved, alone) = (new InstanceId("core", 0), new InstanceId("core", 1));
        folders.Ensure(Make.Assignment(moved, 7));
        folders.Ensure(Make.Assignment(alone, 8));
        var logged = new List<string>();
        string Check(int hours) => Removed.Prune(["core/0"], hours, logged.Add);

        Assert.Contains("data of core/0 in", Check(2), StringComparison.Ordinal);
        Assert.Contains("2 more hours", Check(2), StringComparison.Ordinal);
        Removed.CountHour();
        Assert.Contains("1 more hours", Check(2), StringComparison.Ordinal);
        Removed.CountHour();
        Assert.Contains("Delete the data if it is not needed", Check(0), StringComparison.Ordinal);
        Assert.Empty(logged);

        Assert.Equal("", Check(2));
        Assert.Single(logged);
        Assert.Equal((false, true), (Directory.Exists(paths.Home(moved)), Directory.Exists(paths.Home(alone))));
    }

    /// <summary>The instance may be running elsewhere with data from an old backup.</summary>
    [Fact]
    public void S9_data_of_an_instance_that_moves_later_is_kept_for_the_full_period()
    {
        var paths = new AgentPaths(_folder.Path);
        var folders = new HomeFolders(paths, "cluster-1", TimeProvider.System);
        folders.Ensure(Make.Assignment(new InstanceId("core", 0), 7));
        folders.Ensure(Make.Assignment(new InstanceId("core", 1), 8));
        var logged = new List<string>();
        var homes = Removed;

        Assert.Contains("2 more hours", homes.Prune(["core/0"], 2, logged.Add), StringComparison.Ordinal);
        homes.CountHour();
        homes.CountHour();
        Assert.Contains("data of core/0, core/1 in", homes.Prune(["core/0", "core/1"], 2, logged.Add), StringComparison.Ordinal);
        Assert.Empty(logged);

        homes.CountHour();
        homes.CountHour();
        Assert.Equal("", homes.Prune(["core/0", "core/1"], 2, logged.Add));
        Assert.Equal(2, logged.Count);
    }

    /// <summary>The instance lost its data on the other node, so the copy here may be the only one left.</summary>
    [Fact]
    public void S9_the_retention_period_restarts_when_an_instance_starts_over_elsewhere()
    {
        var paths = new AgentPaths(_folder.Path);
        var folders = new HomeFolders(paths, "cluster-1", TimeProvider.System);
        folders.Ensure(Make.Assignment(new InstanceId("core", 0), 7));
        var homes = Removed;
        homes.Prune(["core/0"], 2, _ => { });
        homes.CountHour();
        homes.Prune([], 2, _ => { });
        homes.CountHour();

        Assert.Contains("2 more hours", homes.Prune(["core/0"], 2, _ => { }), StringComparison.Ordinal);
    }

    public void Dispose() => _folder.Dispose();
}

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
public sealed class RemovedHomesTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    private RemovedHomes Removed => new(new CopyCatalog(new AgentPaths(_folder.Path), "cluster-1", new("n1")), _folder.In("hours"));

    [Fact]
    public void A_removed_machine_also_deletes_standbys_and_retired_homes_but_no_orphans()
    {
        var paths = new AgentPaths(_folder.Path);
        string[] superseded = [paths.Standby(Make.Core0), paths.Departed(Make.Core0, 3), $"{paths.Home(Make.Core0)}.former-1"];
        string[] others = [$"{paths.Home(Make.Core0)}.mine", paths.Standby(new InstanceId("core", 1))];
        Array.ForEach([.. superseded, .. others], folder => Directory.CreateDirectory(folder));

        Assert.Contains("core/0", Removed.Look(["core/0"], 1, _ => { }), StringComparison.Ordinal);
        Assert.All(superseded, folder => Assert.True(Directory.Exists(folder)));
        Removed.Count();

        Assert.Equal("", Removed.Look(["core/0"], 1, _ => { }));
        Assert.Equal(others, Directory.GetDirectories($"{paths.Homes}/core").Order(StringComparer.Ordinal));
    }

    [Fact]
    public void S9_data_that_lives_elsewhere_is_named_and_then_deleted_and_all_other_stays()
    {
        var paths = new AgentPaths(_folder.Path);
        var folders = new HomeFolders(paths, "cluster-1", TimeProvider.System);
        var (moved, alone) = (new InstanceId("core", 0), new InstanceId("core", 1));
        folders.Make(Make.Assignment(moved, 7));
        folders.Make(Make.Assignment(alone, 8));
        var said = new List<string>();
        string Look(int hours) => Removed.Look(["core/0"], hours, said.Add);

        Assert.Contains("data of core/0 in", Look(2), StringComparison.Ordinal);
        Assert.Contains("2 more hours", Look(2), StringComparison.Ordinal);
        Removed.Count();
        Assert.Contains("1 more hours", Look(2), StringComparison.Ordinal);
        Removed.Count();
        Assert.Contains("Delete it if it is not needed", Look(0), StringComparison.Ordinal);
        Assert.Empty(said);

        Assert.Equal("", Look(2));
        Assert.Single(said);
        Assert.Equal((false, true), (Directory.Exists(paths.Home(moved)), Directory.Exists(paths.Home(alone))));
    }

    /// <summary>The instance may be running elsewhere with data from an old backup.</summary>
    [Fact]
    public void S9_what_begins_to_live_elsewhere_later_is_kept_for_as_long()
    {
        var paths = new AgentPaths(_folder.Path);
        var folders = new HomeFolders(paths, "cluster-1", TimeProvider.System);
        folders.Make(Make.Assignment(new InstanceId("core", 0), 7));
        folders.Make(Make.Assignment(new InstanceId("core", 1), 8));
        var said = new List<string>();
        var homes = Removed;

        Assert.Contains("2 more hours", homes.Look(["core/0"], 2, said.Add), StringComparison.Ordinal);
        homes.Count();
        homes.Count();
        Assert.Contains("data of core/0, core/1 in", homes.Look(["core/0", "core/1"], 2, said.Add), StringComparison.Ordinal);
        Assert.Empty(said);

        homes.Count();
        homes.Count();
        Assert.Equal("", homes.Look(["core/0", "core/1"], 2, said.Add));
        Assert.Equal(2, said.Count);
    }

    /// <summary>The instance lost its data on the other node, so the copy here may be the only one left.</summary>
    [Fact]
    public void S9_what_begins_anew_elsewhere_is_kept_for_as_long_again()
    {
        var paths = new AgentPaths(_folder.Path);
        var folders = new HomeFolders(paths, "cluster-1", TimeProvider.System);
        folders.Make(Make.Assignment(new InstanceId("core", 0), 7));
        var homes = Removed;
        homes.Look(["core/0"], 2, _ => { });
        homes.Count();
        homes.Look([], 2, _ => { });
        homes.Count();

        Assert.Contains("2 more hours", homes.Look(["core/0"], 2, _ => { }), StringComparison.Ordinal);
    }

    public void Dispose() => _folder.Dispose();
}

using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations.Work;
using Pryvd.Tests.Agent.Core;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Data;

/// <summary>R16: a purge deletes the homes of the purged component and nothing else.</summary>
public sealed class PurgedHomesTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    private AgentPaths Paths => new(_folder.Path);

    [Fact]
    public void Homes_from_before_the_purge_are_deleted_and_all_others_stay()
    {
        var (old, young, other) = (Home("core", 0, 7), Home("core", 1, 12), Home("web", 0, 7));
        Directory.CreateDirectory($"{Paths.Homes}/core/2");
        Run("cluster-1", State(emptyFrom: 0));
        Assert.True(Directory.Exists(old));

        Assert.Single(Run("cluster-1", State(emptyFrom: 10)));
        Assert.Equal(
            (false, true, true, true),
            (Directory.Exists(old), Directory.Exists(young), Directory.Exists(other), Directory.Exists($"{Paths.Homes}/core/2"))
        );
    }

    [Fact]
    public void A_spared_home_stays_as_a_retired_copy_for_a_week()
    {
        Home("core", 0, 7);
        Home("core", 1, 3);
        var purged = State(emptyFrom: 10);
        var deleted = purged.Running.Deleted.SetItem("core", purged.Running.Deleted["core"] with { SparedFrom = 5 });
        var state = purged with { Running = purged.Running with { Deleted = deleted } };
        var retention = new CopyRetention(new CopyCatalog(Paths, "cluster-1", new NodeId("n1")));

        retention.Run(state, DateTimeOffset.UtcNow);
        retention.Run(state, DateTimeOffset.UtcNow.AddDays(6));
        Assert.Equal([$"{Paths.Homes}/core/0.former-10"], Directory.GetDirectories($"{Paths.Homes}/core"));

        retention.Run(state, DateTimeOffset.UtcNow.AddDays(8));
        Assert.Empty(Directory.GetDirectories($"{Paths.Homes}/core"));
    }

    /// <summary>The component is created again before its node has deleted the old data.</summary>
    [Fact]
    public void An_instance_that_starts_before_the_purge_has_finished_gets_a_new_home()
    {
        var home = Home("core", 0, 7);
        Assert.True(CopyStore.TrashIfPurged(Paths, Make.Core0, "cluster-1", State(emptyFrom: 10)));
        new HomeFolders(Paths, "cluster-1", TimeProvider.System).Ensure(Make.Assignment(Make.Core0, 12));
        Assert.False(File.Exists($"{home}/data"));

        Run("cluster-1", State(emptyFrom: 10));
        Assert.Equal([home], Directory.GetDirectories($"{Paths.Homes}/core"));
        Assert.False(CopyStore.TrashIfPurged(Paths, Make.Core0, "cluster-1", State(emptyFrom: 10)));
    }

    [Fact]
    public void A_component_whose_name_looks_like_a_purged_folder_is_not_deleted()
    {
        var home = Home("db.purged-1", 0, 7);
        Assert.Empty(Run("cluster-1", State(emptyFrom: 10)));
        Assert.True(File.Exists($"{home}/data"));
    }

    /// <summary>A backup from before the purge still has its old marker.</summary>
    [Fact]
    public void A_home_that_is_being_restored_is_kept()
    {
        var restored = Paths.Staging(Make.Core0, 12);
        Directory.Move(Home("core", 0, 7), restored);
        Assert.Empty(Run("cluster-1", State(emptyFrom: 10)));
        Assert.True(File.Exists($"{restored}/data"));
    }

    /// <summary>
    /// The home has no generation until its first assignment. After that, a later purge deletes it like any other home.
    /// </summary>
    [Fact]
    public void Data_that_a_take_over_brings_for_a_purged_name_is_kept()
    {
        var filled = new TakeOverHome(Paths, "cluster-1", Make.Core0);
        filled.Create(DateTimeOffset.UtcNow);
        File.WriteAllText($"{filled.Folder}/data", "x");
        Assert.Empty(Run("cluster-1", State(emptyFrom: 10)));

        filled.Open();
        Assert.False(CopyStore.TrashIfPurged(Paths, Make.Core0, "cluster-1", State(emptyFrom: 10)));
        new HomeFolders(Paths, "cluster-1", TimeProvider.System).Ensure(Make.Assignment(Make.Core0, 12));
        Assert.True(File.Exists($"{filled.Folder}/data"));
        Assert.True(CopyStore.TrashIfPurged(Paths, Make.Core0, "cluster-1", State(emptyFrom: 20)));
    }

    [Fact]
    public void Retired_folders_and_standbys_without_a_marker_are_purged_too()
    {
        Directory.CreateDirectory(Paths.MovedAway(Make.Core0, 3));
        Directory.CreateDirectory(Paths.Standby(Make.Core0));

        Assert.Equal(2, Run("cluster-1", State(emptyFrom: 10)).Count);
        Assert.Empty(Directory.GetFileSystemEntries($"{Paths.Homes}/core"));
    }

    [Fact]
    public void Homes_of_other_clusters_stay()
    {
        var home = Home("core", 0, 7);
        Assert.Empty(Run("cluster-2", State(emptyFrom: 10)));
        Assert.True(File.Exists($"{home}/data"));
    }

    public void Dispose() => _folder.Dispose();

    private IReadOnlyList<string> Run(string clusterId, ClusterState state) =>
        new CopyRetention(new CopyCatalog(Paths, clusterId, new NodeId("n1"))).Run(state, DateTimeOffset.UtcNow);

    private string Home(string component, int ordinal, long generation)
    {
        var instance = new InstanceId(component, ordinal);
        new HomeFolders(Paths, "cluster-1", TimeProvider.System).Ensure(Make.Assignment(instance, generation));
        File.WriteAllText($"{Paths.Home(instance)}/data", "x");
        return Paths.Home(instance);
    }

    private static ClusterState State(long emptyFrom) =>
        ClusterState.Empty with
        {
            Running = ComponentTables.Empty with
            {
                Deleted = ComponentTables.Empty.Deleted.Add(
                    "core",
                    new DeletedComponent("core", 1, new(9)) { EmptyFrom = emptyFrom }
                ),
            },
        };
}

using Pryvd.Model.Components;
using Pryvd.Model.Rows;

namespace Pryvd.Tests.Commands;

/// <summary>R5: tests the version history that the cluster keeps for a component.</summary>
public sealed class ComponentVersionTests
{
    private readonly MemoryRecords _records = MakeRunning.Cluster().Raised();
    private long _nowMs = Make.StartMs;

    private VersionTable Versions => _records.State.Running.Versions;

    [Fact]
    public void Each_version_is_kept_with_who_put_it_and_when()
    {
        Put(1);
        Put(2);
        var kept = Versions.Of("core");
        Assert.Equal([1, 2], kept.Select(item => item.Version));
        Assert.Equal([1, 2], kept.Select(item => item.Spec.Count));
        Assert.All(kept, item => Assert.Equal(("1000@n1", "test", Make.StartMs), (item.Actor.ToString(), item.Cause, item.TimeMs)));
        RequireSameOnDisk();
    }

    [Fact]
    public void Only_as_many_as_the_setting_says_are_kept_and_never_none()
    {
        for (var count = 1; count <= 15; count++)
        {
            Put(count);
        }

        Assert.Equal([6, 7, 8, 9, 10, 11, 12, 13, 14, 15], Versions.Of("core").Select(item => item.Version));
        Assert.Equal("ok", _records.Apply(Make.Set("cluster", "pryvd.component.max_versions", "2")).Code);
        Put(16);
        Assert.Equal([15, 16], Versions.Of("core").Select(item => item.Version));
        RequireSameOnDisk();
    }

    /// <summary>A component of 64 KiB would otherwise use megabytes of memory on every node.</summary>
    [Fact]
    public void Large_specs_are_forgotten_earlier()
    {
        for (var count = 1; count <= 10; count++)
        {
            var spec = MakeRunning.Spec("core", count) with { Command = ["/bin/x", .. Enumerable.Repeat(new string('x', 4_000), 14)] };
            Assert.Equal("ok", _records.Apply(MakeRunning.Put(spec)).Code);
        }

        Assert.InRange(Versions.Of("core").Count, 2, 5);
        Assert.Equal(10, Versions.Of("core")[^1].Version);
        RequireSameOnDisk();
    }

    [Fact]
    public void A_version_that_was_healthy_has_run_and_one_that_was_not_has_not()
    {
        Put(1);
        Run("healthy");
        Put(2);
        Assert.Equal(VersionFate.Ran, Versions.Find("core", 1)!.Fate);
        Put(3);
        Assert.Equal(VersionFate.Open, Versions.Find("core", 3)!.Fate);
    }

    /// <summary>
    /// R14: if a bad version is applied right after a variable change restarted the instances, the rollback must still find the
    /// previous version.
    /// </summary>
    [Fact]
    public void A_version_that_has_just_restarted_has_run_when_it_was_well_before()
    {
        Put(1);
        Run("healthy");
        Assert.Empty(_records.Apply(MakeRunning.Decide(MakeRunning.Decision(_records, "restart", "core", 0)).At(_nowMs)).Refused);
        Assert.Empty(_records.Apply(MakeRunning.Status("id1", _records.Assigned("core", 0), "healthy").At(_nowMs)).Refused);
        Put(2);
        Assert.Equal(VersionFate.Ran, Versions.Find("core", 1)!.Fate);
    }

    [Fact]
    public void A_rollback_without_a_version_skips_what_failed_and_what_is_the_same()
    {
        Put(1);
        Put(2);
        Put(1);
        Assert.Equal(2, Versions.Before(_records.State.Running.Components["core"])!.Version);
        Put(4);
        Assert.Equal(3, Versions.Before(_records.State.Running.Components["core"])!.Version);
        Assert.Null(Versions.Before(_records.State.Running.Components["core"] with { Version = 1 }));
    }

    [Fact]
    public void A_rollback_after_two_versions_that_never_got_healthy_goes_back_to_the_one_that_ran()
    {
        Put(1);
        Run("healthy");
        Put(2);
        Assert.Empty(_records.Apply(MakeRunning.Status("id1", _records.Assigned("core", 0), "crash_loop")).Refused);
        Put(3);
        Assert.Equal(1, Versions.Before(_records.State.Running.Components["core"])!.Version);
    }

    [Fact]
    public void The_history_goes_with_the_data_of_its_component()
    {
        Put(1);
        Put(2);
        var delete = MakeRunning.Delete("core");
        delete.DeleteComponent.Data = LeftData.Purged.Word();
        Assert.Equal("ok", _records.Apply(delete).Code);
        Assert.Empty(Versions.All);
        Assert.Empty(_records.Rows[Tables.ComponentVersions]);
    }

    /// <summary>
    /// M13: nodes of the first release know neither the table nor the setting, and must end up with the same rows.
    /// </summary>
    [Fact]
    public void A_cluster_with_nodes_of_the_first_release_keeps_none_and_goes_on_from_what_it_had()
    {
        var records = MakeRunning.Cluster();
        Assert.Equal("ok", records.Apply(MakeRunning.Put(MakeRunning.Spec("core"))).Code);
        Assert.Empty(records.Rows[Tables.ComponentVersions]);
        var refusal = records.Apply(Make.Set("cluster", "pryvd.component.max_versions", "5"));
        Assert.Equal("invalid", refusal.Code);
        Assert.DoesNotContain("max_versions,", refusal.Message[refusal.Message.IndexOf("settings are", StringComparison.Ordinal)..].Replace("pryvd.history.max_versions,", "", StringComparison.Ordinal), StringComparison.Ordinal);

        Assert.Equal("ok", records.Raised().Apply(MakeRunning.Put(MakeRunning.Spec("core", 2))).Code);
        Assert.Equal([(1, 0), (2, Make.StartMs)], records.State.Running.Versions.Of("core").Select(item => (item.Version, item.TimeMs)));
    }

    private void Put(int count) => Assert.Equal("ok", _records.Apply(MakeRunning.Put(MakeRunning.Spec("core", count)).At(_nowMs)).Code);

    private void Run(string state)
    {
        Assert.Empty(_records.Apply(MakeRunning.Decide(MakeRunning.Decision(_records, "place", "core", 0, "n1"))).Refused);
        Assert.Empty(_records.Apply(MakeRunning.Status("id1", _records.Assigned("core", 0), state)).Refused);
        _nowMs += UpdatePolicy.Default.HealthyForMs;
    }

    private void RequireSameOnDisk() => Assert.Equal(
        Versions.All.Select(item => (item.Component, item.Version, item.SpecJson, item.Fate)).Order(),
        _records.Rows[Tables.ComponentVersions].Select(row => ComponentVersionRow.Read(row.Key, System.Text.Encoding.UTF8.GetString(row.Value))).Select(item => (item.Component, item.Version, item.SpecJson, item.Fate)).Order());
}

using Pryvd.Agent.Core;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;

namespace Pryvd.Tests.Commands;

/// <summary>R5: tests the version history that the cluster keeps for a component.</summary>
public sealed class ComponentVersionTests
{
    private readonly MemoryRecords _records = ComponentCommandBuilder.Cluster().WithLatestVersion();
    private long _nowMs = Make.StartMs;

    private VersionTable Versions => _records.State.Running.Versions;

    [Fact]
    public void Each_version_is_kept_with_its_author_and_time()
    {
        Put(1);
        Put(2);
        var history = Versions.ForComponent("core");
        Assert.Equal([1, 2], history.Select(item => item.Version));
        Assert.Equal([1, 2], history.Select(item => item.Spec.Count));
        Assert.All(history, item =>
            Assert.Equal(("1000@n1", "test", Make.StartMs), (item.Actor.ToString(), item.Cause, item.TimeMs))
        );
        RequireSameOnDisk();
    }

    [Fact]
    public void The_setting_limits_the_number_of_retained_versions()
    {
        for (var count = 1; count <= 15; count++)
        {
            Put(count);
        }

        Assert.Equal([6, 7, 8, 9, 10, 11, 12, 13, 14, 15], Versions.ForComponent("core").Select(item => item.Version));
        Assert.Equal("ok", _records.Apply(Make.Set("cluster", "pryvd.component.max_versions", "2")).Code);
        Put(16);
        Assert.Equal([15, 16], Versions.ForComponent("core").Select(item => item.Version));
        RequireSameOnDisk();
    }

    /// <summary>A component of 64 KiB would otherwise use megabytes of memory on every node.</summary>
    [Fact]
    public void Large_specs_are_pruned_earlier()
    {
        for (var count = 1; count <= 10; count++)
        {
            var spec = ComponentCommandBuilder.Spec("core", count) with
            {
                Command = ["/bin/x", .. Enumerable.Repeat(new string('x', 4_000), 14)],
            };
            Assert.Equal("ok", _records.Apply(ComponentCommandBuilder.Put(spec)).Code);
        }

        Assert.InRange(Versions.ForComponent("core").Count, 2, 5);
        Assert.Equal(10, Versions.ForComponent("core")[^1].Version);
        RequireSameOnDisk();
    }

    [Fact]
    public void Only_a_version_that_was_healthy_counts_as_having_run()
    {
        Put(1);
        Run("healthy");
        Put(2);
        Assert.Equal(VersionOutcome.Ran, Versions.Find("core", 1)!.Outcome);
        Put(3);
        Assert.Equal(VersionOutcome.Open, Versions.Find("core", 3)!.Outcome);
    }

    /// <summary>
    /// R14: if a bad version is applied right after a variable change restarted the instances, the rollback must still find the
    /// previous version.
    /// </summary>
    [Fact]
    public void A_version_that_has_just_restarted_counts_as_having_run_if_it_was_healthy_before()
    {
        Put(1);
        Run("healthy");
        Assert.Empty(
            _records
                .Apply(
                    ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "restart", "core", 0)).At(_nowMs)
                )
                .Refused
        );
        Assert.Empty(
            _records.Apply(ComponentCommandBuilder.Status("id1", _records.Assigned("core", 0), "healthy").At(_nowMs)).Refused
        );
        Put(2);
        Assert.Equal(VersionOutcome.Ran, Versions.Find("core", 1)!.Outcome);
    }

    [Fact]
    public void A_rollback_without_a_version_skips_failed_and_identical_versions()
    {
        Put(1);
        Put(2);
        Put(1);
        Assert.Equal(2, Versions.DefaultRollbackTarget(_records.State.Running.Components["core"])!.Version);
        Put(4);
        Assert.Equal(3, Versions.DefaultRollbackTarget(_records.State.Running.Components["core"])!.Version);
        Assert.Null(Versions.DefaultRollbackTarget(_records.State.Running.Components["core"] with { Version = 1 }));
    }

    [Fact]
    public void A_rollback_after_two_versions_that_never_got_healthy_goes_back_to_the_one_that_ran()
    {
        Put(1);
        Run("healthy");
        Put(2);
        Assert.Empty(_records.Apply(ComponentCommandBuilder.Status("id1", _records.Assigned("core", 0), "crash_loop")).Refused);
        Put(3);
        Assert.Equal(1, Versions.DefaultRollbackTarget(_records.State.Running.Components["core"])!.Version);
    }

    [Fact]
    public void The_history_is_purged_with_the_data_of_its_component()
    {
        Put(1);
        Put(2);
        var delete = ComponentCommandBuilder.Delete("core");
        delete.DeleteComponent.Data = DataRetention.Purged.Word();
        Assert.Equal("ok", _records.Apply(delete).Code);
        Assert.Empty(Versions.All);
        Assert.Empty(_records.Rows[Tables.ComponentVersions]);
    }

    /// <summary>
    /// M13: nodes of the first release know neither the table nor the setting, and must end up with the same rows.
    /// </summary>
    [Fact]
    public void A_cluster_with_nodes_of_the_first_release_keeps_no_history_and_starts_it_after_the_upgrade()
    {
        var records = ComponentCommandBuilder.Cluster();
        Assert.Equal("ok", records.Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core"))).Code);
        Assert.Empty(records.Rows[Tables.ComponentVersions]);
        var rejection = records.Apply(Make.Set("cluster", "pryvd.component.max_versions", "5"));
        Assert.Equal("invalid", rejection.Code);
        Assert.DoesNotContain(
            "max_versions,",
            rejection
                .Message[rejection.Message.IndexOf("settings are", StringComparison.Ordinal)..]
                .Replace("pryvd.history.max_versions,", "", StringComparison.Ordinal),
            StringComparison.Ordinal
        );

        Assert.Equal(
            "ok",
            records.WithLatestVersion().Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core", 2))).Code
        );
        Assert.Equal(
            [(1, 0), (2, Make.StartMs)],
            records.State.Running.Versions.ForComponent("core").Select(item => (item.Version, item.TimeMs))
        );
    }

    [Theory]
    [InlineData("healthy", true)]
    [InlineData("starting", false)]
    public void A_migration_has_succeeded_once_an_instance_of_its_version_was_healthy(string state, bool hasSucceeded)
    {
        var migrate = new PartSpec
        {
            Name = "migrate",
            Count = 1,
            Command = ["/bin/migrate"],
            Checks = [RunOnce.Check],
        };
        var web = migrate with
        {
            Name = "web",
            Checks = [],
            After = new Dictionary<string, PartStage> { ["migrate"] = PartStage.Done },
        };
        var spec = new ComponentSpec
        {
            Name = "core",
            Count = 1,
            Command = [],
            Parts = [migrate, web],
        };
        Assert.Equal("ok", _records.Apply(ComponentCommandBuilder.Put(spec)).Code);
        Run(state);
        var instance = _records.Assigned("core", 0);
        Assert.Empty(_records.Apply(ComponentCommandBuilder.Status("id1", instance, "gave_up")).Refused);

        var steps = NodeAssignments.FromState(_records.State, instance.Node, default, default).SucceededSteps;
        Assert.Equal(hasSucceeded ? ["migrate"] : [], steps.Select(step => step.Part));

        Assert.Equal(
            "ok",
            _records.Apply(ComponentCommandBuilder.Put(spec with { Parts = [migrate with { Command = ["/bin/new"] }, web] })).Code
        );
        Assert.False(ReleaseSteps.HaveSucceeded(_records.State.Running, instance with { RunVersion = 2 }));
        RequireSameOnDisk();
    }

    private void Put(int count) =>
        Assert.Equal(
            "ok",
            _records.Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core", count)).At(_nowMs)).Code
        );

    private void Run(string state)
    {
        Assert.Empty(
            _records
                .Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "place", "core", 0, "n1")))
                .Refused
        );
        Assert.Empty(_records.Apply(ComponentCommandBuilder.Status("id1", _records.Assigned("core", 0), state)).Refused);
        _nowMs += UpdatePolicy.Default.HealthyForMs;
    }

    private void RequireSameOnDisk() =>
        Assert.Equal(
            Versions.All.Select(item => (item.Component, item.Version, item.SpecJson, item.Outcome)).Order(),
            _records
                .Rows[Tables.ComponentVersions]
                .Select(row => ComponentVersionRow.Read(row.Key, System.Text.Encoding.UTF8.GetString(row.Value)))
                .Select(item => (item.Component, item.Version, item.SpecJson, item.Outcome))
                .Order()
        );
}

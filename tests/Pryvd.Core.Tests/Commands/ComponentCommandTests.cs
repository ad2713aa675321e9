using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;

namespace Pryvd.Tests.Commands;

/// <summary>O2, O4, O5, R5: tests how commands on components, decisions and statuses are applied or rejected.</summary>
public sealed class ComponentCommandTests
{
    private readonly MemoryRecords _records = ComponentCommandBuilder.Cluster();

    [Fact]
    public void A_changed_spec_increments_the_version_and_an_equal_one_changes_nothing()
    {
        Assert.Equal(1, Ok(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core"))).Versions.Single());
        var events = _records.EventCount;
        Assert.Equal(1, Ok(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core"))).Versions.Single());
        Assert.Equal(events, _records.EventCount);
        Assert.Equal(2, Ok(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core", 2))).Versions.Single());
        Assert.Equal("component.put", _records.LastEvent.Kind);
        Assert.Contains("\"count\":1", _records.LastEvent.Old, StringComparison.Ordinal);
    }

    [Fact]
    public void A_deleted_component_continues_its_version_numbers_when_it_is_created_again()
    {
        Ok(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core")));
        Ok(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core", 2)));
        Ok(ComponentCommandBuilder.Delete("core"));
        Assert.Empty(_records.State.Running.Components);
        Assert.Equal(3, Ok(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core", 2), ifVersion: 0)).Versions.Single());
        Assert.Empty(_records.State.Running.Deleted);
    }

    [Theory]
    [InlineData("conflict", 0L)]
    [InlineData("conflict", 2L)]
    [InlineData("ok", 1L)]
    public void A_version_condition_is_enforced(string code, long ifVersion)
    {
        Ok(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core")));
        Assert.Equal(code, _records.Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core", 2), ifVersion)).Code);
    }

    [Theory]
    [InlineData("core", "{}")]
    [InlineData("core", "no json")]
    [InlineData("core", "[]")]
    public void An_invalid_spec_is_rejected(string name, string json) =>
        Assert.Equal("invalid", _records.Apply(ComponentCommandBuilder.Put(name, json)).Code);

    [Fact]
    public void M13_variables_of_the_cluster_in_a_spec_need_the_second_set_of_commands()
    {
        var put = ComponentCommandBuilder.Put(
            ComponentCommandBuilder.Spec("core") with
            {
                Command = ["/bin/core", "${var.smtp.host}"],
            }
        );

        var filed = ComponentCommandBuilder.Put(
            ComponentCommandBuilder.Spec("core") with
            {
                Files = [new FileSpec("a", "b", FileSpec.DefaultMode, null, FileChange.Nothing, "", [])],
            }
        );
        Assert.Contains("not in canonical form", _records.Apply(filed).Message, StringComparison.Ordinal);

        // In version 1, the cluster's variables are not among the known names.
        var rejection = _records.Apply(put);
        Assert.Equal("invalid", rejection.Code);
        Assert.EndsWith(
            "PRYVD_EPOCH, PRYVD_SOCKET. For the literal text write $${...}",
            rejection.Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void A_decision_restarts_an_instance_in_place_once_all_nodes_support_it()
    {
        Ok(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core")));
        Ok(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "place", "core", 0, "n1")));
        var restart = ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "restart", "core", 0));
        Assert.Equal(
            "'restart' is not a valid action; expected place, update, stop, start or remove",
            Assert.Single(_records.Apply(restart).Refused).Reason
        );

        _records.WithLatestVersion();
        var before = _records.Assigned("core", 0);
        Assert.Empty(Ok(restart).Refused);
        Assert.Equal(
            before with
            {
                Restart = _records.Applied.Value,
                Reason = "restart for the test",
                Changed = _records.Applied,
            },
            _records.Assigned("core", 0)
        );
    }

    [Fact]
    public void A_misnamed_non_canonical_or_oversized_spec_is_rejected()
    {
        var good = SpecJson.Write(ComponentCommandBuilder.Spec("core"));
        Assert.Equal("invalid", _records.Apply(ComponentCommandBuilder.Put("other", good)).Code);
        Assert.Equal(
            "invalid",
            _records
                .Apply(ComponentCommandBuilder.Put("core", good.Replace("\"count\":1", "\"count\": 1", StringComparison.Ordinal)))
                .Code
        );
        Assert.Equal("invalid", _records.Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core", 1_001))).Code);
        Assert.Equal(
            "invalid",
            _records
                .Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core") with { User = new string('x', 200) }))
                .Code
        );
        var large = Enumerable.Range(0, 250).Select(_ => new string('x', 4_000)).ToList();
        Assert.Equal(
            "invalid",
            _records.Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core") with { Command = large })).Code
        );
    }

    [Fact]
    public void The_number_of_instances_is_limited()
    {
        for (var i = 0; i < 20; i++)
        {
            Ok(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("c" + i, 1_000)));
        }

        Assert.Equal("invalid", _records.Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("more"))).Code);
    }

    [Fact]
    public void A_placement_is_an_assignment_whose_generation_is_the_index_and_an_event_with_the_reason()
    {
        Ok(
            ComponentCommandBuilder.Put(
                ComponentCommandBuilder.Spec("core", 1, new PortSpec("http", null), new PortSpec("admin", 9_000))
            )
        );
        var reply = Decide("place", "core", 0, "n2");

        Assert.Empty(reply.Refused);
        var item = _records.Assigned("core", 0);
        Assert.Equal(
            (new NodeId("id2"), reply.Index, 1L, true, 9_000),
            (item.Node, item.Generation, item.SpecVersion, item.Wanted, item.Ports["admin"])
        );
        Assert.Equal(("instance.placed", "instance/core/0"), (_records.LastEvent.Kind, _records.LastEvent.Subject));
        Assert.Contains("place for the test", _records.LastEvent.New, StringComparison.Ordinal);
        Assert.Contains("\"node_name\":\"n2\"", _records.LastEvent.New, StringComparison.Ordinal);
    }

    [Fact]
    public void A_decision_based_on_stale_records_is_rejected_and_the_others_are_applied()
    {
        Ok(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core", 3)));
        var fromOldNode = ComponentCommandBuilder.Decision(_records, "place", "core", 0, "n2");
        Ok(Make.State("n2", "ready", "draining"));
        Ok(Make.State("n2", "draining", "ready"));
        var good = ComponentCommandBuilder.Decision(_records, "place", "core", 1, "n3");
        var fromOldComponent = ComponentCommandBuilder.Decision(_records, "place", "core", 2, "n3");
        fromOldComponent.ComponentVersion = 7;
        var second = good.Clone();

        var reply = Ok(ComponentCommandBuilder.Decide(fromOldNode, good, fromOldComponent, second));
        Assert.Equal([0, 2, 3], reply.Refused.Select(rejection => rejection.Position));
        Assert.Equal(1, _records.State.Running.Assignments.Count);
    }

    [Fact]
    public void Placements_on_unavailable_nodes_beyond_the_count_or_on_used_ports_are_rejected()
    {
        Ok(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("web", 3, new PortSpec("http", 8_080))));
        Assert.Empty(Decide("place", "web", 0, "n1").Refused);
        Assert.Single(Decide("place", "web", 1, "n1").Refused);
        Assert.Single(Decide("place", "web", 3, "n2").Refused);
        Ok(Make.State("n2", "ready", "maintenance"));
        Assert.Single(Decide("place", "web", 1, "n2").Refused);
        Ok(ComponentCommandBuilder.Change("web", stopped: true));
        Assert.Single(Decide("place", "web", 1, "n3").Refused);
        Assert.Single(
            Ok(
                ComponentCommandBuilder.Decide(
                    new Decision
                    {
                        Component = "web",
                        Ordinal = -1,
                        Action = "jump",
                        ComponentVersion = 1,
                    }
                )
            ).Refused
        );
    }

    [Fact]
    public void An_update_keeps_the_generation_and_the_old_spec_is_kept_until_no_instance_uses_it()
    {
        Ok(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core", 2)));
        Decide("place", "core", 0, "n1");
        Decide("place", "core", 1, "n2");
        var generation = _records.Assigned("core", 0).Generation;
        Ok(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core", 2) with { Priority = 60 }));
        Assert.Single(_records.Rows[Tables.Specs]);
        Assert.Equal(50, _records.Assigned("core", 0).Spec.Priority);

        Assert.Empty(Decide("update", "core", 0).Refused);
        var item = _records.Assigned("core", 0);
        Assert.Equal((generation, 2L, 60), (item.Generation, item.SpecVersion, item.Spec.Priority));
        Assert.Single(_records.Rows[Tables.Specs]);
        Decide("update", "core", 1);
        Assert.Empty(_records.Rows[Tables.Specs]);
        Assert.Single(Decide("update", "core", 1).Refused);
    }

    [Fact]
    public void A_spec_that_runs_the_same_as_one_still_in_use_gets_its_run_version()
    {
        var first = ComponentCommandBuilder.Spec("core", 2);
        Ok(ComponentCommandBuilder.Put(first));
        Decide("place", "core", 0, "n1");
        Decide("place", "core", 1, "n2");
        Ok(
            ComponentCommandBuilder.Put(
                first with
                {
                    Count = 5,
                    Priority = 60,
                    Constraints = [new TagConstraint("disk", ["ssd"], Not: false)],
                }
            )
        );
        Assert.Equal((2, 1), Versions());
        Ok(ComponentCommandBuilder.Put(first with { Command = ["/bin/other"] }));
        Assert.Equal((3, 3), Versions());
        Assert.Empty(Decide("update", "core", 1).Refused);

        // First return to the spec that core/0 still runs, then to one that no instance runs any more.
        Ok(ComponentCommandBuilder.Put(first));
        Assert.Equal((4, 1), Versions());
        Assert.Equal((1, 3), (_records.Assigned("core", 0).RunVersion, _records.Assigned("core", 1).RunVersion));
        Assert.Empty(Decide("update", "core", 1).Refused);
        Ok(ComponentCommandBuilder.Put(first with { Command = ["/bin/other"] }));
        Assert.Equal((5, 5), Versions());

        (long, long) Versions() =>
            (_records.State.Running.Components["core"].Version, _records.State.Running.Components["core"].RunVersion);
    }

    [Fact]
    public void A_deleted_component_is_removed_with_its_last_assignment()
    {
        Ok(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core", 2)));
        Decide("place", "core", 0, "n1");
        Decide("place", "core", 1, "n2");
        Ok(ComponentCommandBuilder.Delete("core", ifVersion: 1));
        Assert.True(_records.State.Running.Components["core"].Deleting);
        Assert.Equal("conflict", _records.Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core", 5))).Code);
        Decide("stop", "core", 0);
        Decide("remove", "core", 0);
        Assert.Single(_records.State.Running.Components);
        Decide("remove", "core", 1);
        Assert.Empty(_records.State.Running.Components);
        Assert.Equal(0, _records.State.Running.Assignments.Count);
        Assert.Equal("component.removed", _records.LastEvent.Kind);
    }

    [Fact]
    public void Data_of_a_removed_instance_is_remembered_until_it_is_placed_again()
    {
        _records.WithLatestVersion();
        Ok(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core")));
        Decide("place", "core", 0, "n2");
        Ok(ComponentCommandBuilder.Status("id2", _records.Assigned("core", 0), "healthy", homeMade: true));
        Ok(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core", 0)));
        Decide("remove", "core", 0);
        Assert.Equal("id2", Assert.Single(_records.State.Running.OrphanedHomes.Values).Node.Value);

        Ok(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core")));
        Decide("place", "core", 0, "n2");
        Assert.Empty(_records.State.Running.OrphanedHomes);
    }

    [Fact]
    public void Stop_and_start_change_what_is_wanted_and_nothing_else()
    {
        Ok(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core")));
        Decide("place", "core", 0, "n1");
        var before = _records.Assigned("core", 0);
        Ok(ComponentCommandBuilder.Change("core", stopped: true));
        Assert.Single(Decide("start", "core", 0).Refused);
        Assert.Empty(Decide("stop", "core", 0).Refused);
        Assert.False(_records.Assigned("core", 0).Wanted);
        Ok(ComponentCommandBuilder.Change("core", stopped: false));
        Assert.Empty(Decide("start", "core", 0).Refused);
        var after = _records.Assigned("core", 0);
        Assert.Equal((before.Generation, before.Node, true), (after.Generation, after.Node, after.Wanted));
    }

    [Fact]
    public void A_restart_raises_the_restart_index_of_the_requested_instances()
    {
        Ok(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core", 2)));
        Decide("place", "core", 0, "n1");
        Decide("place", "core", 1, "n2");
        var index = Ok(ComponentCommandBuilder.Change("core", restart: [1])).Index;
        Assert.Equal((0L, index), (_records.Assigned("core", 0).Restart, _records.Assigned("core", 1).Restart));
        index = Ok(ComponentCommandBuilder.Change("core", restartAll: true)).Index;
        Assert.All(_records.State.Running.Assignments.All, item => Assert.Equal(index, item.Restart));
        Assert.Equal("conflict", _records.Apply(ComponentCommandBuilder.Change("core", restart: [2])).Code);
        Assert.Equal("not_found", _records.Apply(ComponentCommandBuilder.Change("nothing", restartAll: true)).Code);
    }

    [Fact]
    public void A_status_is_accepted_only_for_the_current_generation_and_node_and_makes_one_event()
    {
        Ok(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core")));
        Decide("place", "core", 0, "n1");
        var old = _records.Assigned("core", 0);
        Assert.Empty(Ok(ComponentCommandBuilder.Status("id1", old, "starting", homeMade: true)).Refused);
        Assert.True(_records.Assigned("core", 0).HomeMade);
        Assert.Empty(Ok(ComponentCommandBuilder.Status("id1", old, "crash_loop", "exit code 1")).Refused);
        Assert.Equal("instance.status", _records.LastEvent.Kind);
        var events = _records.EventCount;
        Assert.Empty(Ok(ComponentCommandBuilder.Status("id1", old, "crash_loop", "exit code 1")).Refused);
        Assert.Equal(events, _records.EventCount);

        Assert.Single(Ok(ComponentCommandBuilder.Status("id2", old, "healthy")).Refused);
        Assert.Single(Ok(ComponentCommandBuilder.Status("id1", old, "splendid")).Refused);
        Decide("place", "core", 0, "n2");
        Assert.Single(Ok(ComponentCommandBuilder.Status("id1", old, "healthy")).Refused);
        Assert.Null(_records.State.Running.StatusOf(_records.Assigned("core", 0)));
        Assert.False(_records.Assigned("core", 0).HomeMade);
    }

    [Fact]
    public void A_component_with_data_cannot_be_split_into_parts_that_would_not_find_it()
    {
        _records.WithLatestVersion();
        var withParts = ComponentCommandBuilder.Spec("core") with
        {
            Command = [],
            Parts =
            [
                new PartSpec
                {
                    Name = "db",
                    Count = 1,
                    Command = ["/bin/db"],
                },
            ],
        };
        Ok(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core")));
        Decide("place", "core", 0, "n1");
        Ok(ComponentCommandBuilder.Put(withParts));
        Ok(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core")));
        Assert.Empty(Ok(ComponentCommandBuilder.Status("id1", _records.Assigned("core", 0), "healthy", homeMade: true)).Refused);

        var rejection = _records.Apply(ComponentCommandBuilder.Put(withParts));
        Assert.Equal("conflict", rejection.Code);
        Assert.Contains("would lose access to its data", rejection.Message, StringComparison.Ordinal);
        Ok(ComponentCommandBuilder.Put(withParts with { Name = "other" }));
    }

    [Fact]
    public void A_grace_period_belongs_to_its_node_and_is_kept_until_it_is_cleared()
    {
        Ok(ComponentCommandBuilder.Grace("id2", 60_000));
        Assert.Equal(60_000, _records.State.Running.Graces[new NodeId("id2")]);
        Ok(ComponentCommandBuilder.Grace("id2", 0));
        Assert.Empty(_records.State.Running.Graces);
        Assert.Equal("invalid", _records.Apply(ComponentCommandBuilder.Grace("id2", -1)).Code);
        Assert.Equal("invalid", _records.Apply(ComponentCommandBuilder.Grace("id2", 3_600_001)).Code);
        Assert.Equal("not_found", _records.Apply(ComponentCommandBuilder.Grace("id9", 1)).Code);
    }

    [Fact]
    public void Many_decisions_do_not_outgrow_the_bound_of_events()
    {
        Ok(Make.Set("cluster", "pryvd.events.max_count", "100"));
        Ok(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core", 500)));
        for (var round = 0; round < 5; round++)
        {
            var decisions = Enumerable
                .Range(0, 500)
                .Select(ordinal => ComponentCommandBuilder.Decision(_records, "place", "core", ordinal, "n1"))
                .ToArray();
            Assert.Empty(Ok(ComponentCommandBuilder.Decide(decisions)).Refused);
        }

        Ok(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("other")));
        Assert.InRange(_records.EventCount, 100, 600);
    }

    private CommandReply Decide(string action, string component, int ordinal, string node = "") =>
        Ok(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, action, component, ordinal, node)));

    private CommandReply Ok(CommandEnvelope command)
    {
        var reply = _records.Apply(command);
        Assert.True(reply.Code == "ok", reply.Message);
        return reply;
    }
}

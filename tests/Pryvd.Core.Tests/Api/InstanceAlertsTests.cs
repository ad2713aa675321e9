using Pryv.Consensus;
using Pryvd.Alerts;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Tests.Planning;

namespace Pryvd.Tests.Api;

/// <summary>V1: the cluster status lists everything that needs an operator's attention.</summary>
public sealed class InstanceAlertsTests
{
    [Fact]
    public void Status_names_only_instances_that_do_not_recover_automatically()
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(8_000, 8_000));
        world.PutComponent(TestSpec.Create("core", 3));
        world.Settle();
        Assert.Empty(All(world));

        world.SetStatus(new InstanceId("core", 1), InstanceState.DataLost, "no folder");
        world.SetStatus(new InstanceId("core", 2), InstanceState.Starting);
        Assert.Equal(["core/1 is data_lost: no folder; 'pryvd explain core/1' shows details."], All(world));

        // An occasional failed check is not reported, but the second condition lasts until an operator fixes it.
        world.SetStatus(new InstanceId("core", 1), InstanceState.Unhealthy, "503");
        Assert.Empty(All(world));
        world.SetStatus(
            new InstanceId("core", 1),
            InstanceState.Unhealthy,
            $"{StatusReasons.HasRemovedUsers}no space left on device",
            StatusReason.RemovedUsersRemain
        );
        Assert.Equal(
            [
                $"core/1 is unhealthy: {StatusReasons.HasRemovedUsers}no space left on device; 'pryvd explain core/1' shows details.",
            ],
            All(world)
        );
    }

    [Fact]
    public void Copies_of_a_service_count_as_unplaced_only_once_their_project_has_started()
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(8_000, 8_000));
        world.PutComponent(TestSpec.Create("shop", 1));
        world.Settle();
        world.PutComponent(TestSpec.Create("shop.web", 2) with { Owner = "shop", Home = HomePolicy.Anywhere });

        world.SetStatus(new InstanceId("shop", 0), InstanceState.Starting);
        Assert.Empty(All(world));

        world.SetStatus(new InstanceId("shop", 0), InstanceState.Healthy);
        Assert.Contains("have no node", Assert.Single(All(world)), StringComparison.Ordinal);
    }

    [Fact]
    public void Status_names_instances_that_run_with_an_outdated_file()
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(8_000, 8_000));
        world.PutComponent(TestSpec.Create("core", 2));
        world.Settle();
        world.SetStatus(
            new InstanceId("core", 1),
            InstanceState.Healthy,
            $"file a.conf {StatusReasons.PreviousFileInUse}: line 1: there is no variable 'x'",
            StatusReason.FormerFile
        );

        Assert.Equal(
            [$"core/1 runs, but file a.conf {StatusReasons.PreviousFileInUse}: line 1: there is no variable 'x'"],
            All(world)
        );
        Assert.Empty(Outages(world));
    }

    /// <summary>M14: the data on such a node is intact, and following the usual advice would lose it.</summary>
    [Theory]
    [InlineData(NodeConditionKind.DiskFilling)]
    [InlineData(NodeConditionKind.DiskFull)]
    [InlineData(NodeConditionKind.DiskSlow)]
    public void Status_does_not_advise_abandoning_a_node_with_a_disk_problem(NodeConditionKind kind)
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(8_000, 8_000));
        world.PutComponent(TestSpec.Create("core", 2, HomePolicy.Wait));
        world.Settle();
        world.SetSaved(new InstanceId("core", 0));
        world.SetCondition("n1", new NodeCondition(kind, "The disk of n1 is in trouble."));
        world.SetState("n1", NodeState.Dead);

        var notices = All(world).Concat(Outages(world)).ToList();
        Assert.Contains(notices, line => line.Contains("The disk of n1 is in trouble.", StringComparison.Ordinal));
        Assert.All(notices, line => Assert.DoesNotMatch("decommission|--lost|forget-data|adopt|recover|accept-loss", line));
    }

    /// <summary>M14: the copy has the node's certificate, which becomes invalid when the node is decommissioned.</summary>
    [Fact]
    public void Status_does_not_advise_abandoning_a_node_that_a_clone_can_replace()
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(8_000, 8_000));
        world.PutComponent(TestSpec.Create("core", 1, HomePolicy.Wait));
        world.Settle();
        world.SetState("n1", NodeState.Dead);
        var node = world.State.Nodes.Active.Single();
        var state = world.State with
        {
            Nodes = world.State.Nodes.Put(
                node with
                {
                    Warnings = NodeWarnings.From([new NodeWarning(NodeWarningKind.Cloned, "10.0.0.9:7411")]),
                }
            ),
        };

        Assert.Equal(
            "n1 is dead; core/0 cannot run until that node is back. "
                + "If the original machine is permanently down, "
                + "run 'systemctl restart pryvd' on its copy at 10.0.0.9:7411 to let the copy take over. "
                + "Projects then continue with data as old as the copy.",
            Assert.Single(InstanceAlerts.Collect(state, world.Input.TimeMs)).Text
        );
    }

    [Fact]
    public void Status_names_instances_that_run_on_data_from_an_older_disk_for_two_days()
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(8_000, 8_000));
        world.PutComponent(TestSpec.Create("core", 1, HomePolicy.Wait));
        world.PutComponent(TestSpec.Create("any", 1));
        world.Settle();
        var node = world.State.Nodes.Active.Single();
        var state = world.State with
        {
            Nodes = world.State.Nodes.Put(node with { OldDisk = new OldDisk(60_000, 120_000, new LogIndex(1_000_000)) }),
        };

        Assert.Equal(
            "n1 came back with its disk as it was on 1970-01-01 00:01 UTC. "
                + "The cluster has no newer data of core/0, so it continues with the old data. "
                + "If you have newer data, stop the project and copy the data into homes/core/0 on that node.",
            MachineAlerts.Collect(state, 180_000).First().Text
        );
        Assert.DoesNotContain(MachineAlerts.Collect(state, 120_000 + 49 * 3_600_000), notice =>
            notice.Text.Contains("came back", StringComparison.Ordinal)
        );
    }

    [Fact]
    public void Status_names_dead_nodes_and_what_waits_for_them()
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(8_000, 8_000));
        world.PutComponent(TestSpec.Create("core", 2, HomePolicy.Wait));
        world.PutComponent(TestSpec.Create("any", 1));
        world.Settle();
        world.SetState("n1", NodeState.Dead);

        Assert.Equal(
            "n1 is dead; core/0, core/1 cannot run until that node is back. If the node never comes back, 'pryvd node decommission n1' removes it.",
            All(world).First()
        );
        Assert.Single(Outages(world));

        world.SetState("n1", NodeState.Decommissioned);
        var outages = Outages(world).ToList();
        Assert.Equal(2, outages.Count);
        Assert.All(outages, outage => Assert.Contains("'pryvd component forget-data core/", outage, StringComparison.Ordinal));

        world.SetSaved(new InstanceId("core", 0), new InstanceId("core", 1));
        Assert.Equal(
            [
                "core/0, core/1 lost their data with a node that was removed from the cluster. "
                    + "'pryvd backup restore --lost' restores the last backups on other nodes.",
            ],
            Outages(world)
        );
    }

    [Fact]
    public void Status_ignores_a_finished_run_once_instance_on_a_dead_node()
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(8_000, 8_000));
        world.PutComponent(TestSpec.Create("setup", 1, HomePolicy.Wait) with { Checks = [RunOnce.Check] });
        world.Settle();
        world.SetStatus(new InstanceId("setup", 0), InstanceState.Stopped, StatusReason.Done.Sentence());
        world.SetState("n1", NodeState.Dead);

        Assert.Equal(["n1 is dead; no project depends on it."], All(world));
    }

    [Fact]
    public void Status_names_a_scheduled_instance_on_a_dead_node()
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(8_000, 8_000));
        world.PutComponent(
            TestSpec.Create("nightly", 1, HomePolicy.Wait) with
            {
                Checks = [RunOnce.Check],
                Schedule = new ScheduleSpec("0 3 * * *", "UTC"),
            }
        );
        world.Settle();
        world.SetState("n1", NodeState.Dead);
        var assignment = Assert.Single(world.State.Running.Assignments.All) with { Wanted = false };
        var between = world.State with
        {
            Running = world.State.Running with { Assignments = world.State.Running.Assignments.Put(assignment) },
        };

        Assert.StartsWith(
            "n1 is dead; nightly/0 cannot run until that node is back.",
            InstanceAlerts.Collect(between, world.Input.TimeMs).Select(notice => notice.Text).First(),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Status_names_a_run_that_did_not_take_place()
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(8_000, 8_000));
        world.PutComponent(
            TestSpec.Create("hourly", 1) with
            {
                Checks = [RunOnce.Check],
                Schedule = new ScheduleSpec("0 * * * *", "UTC"),
            }
        );
        world.Settle();
        var assignment = Assert.Single(world.State.Running.Assignments.All) with { Wanted = false, ScheduleCheckedMs = 1_000 };
        var between = world.State with
        {
            Running = world.State.Running with { Assignments = world.State.Running.Assignments.Put(assignment) },
        };
        var due = CronSchedule.Next(assignment.Spec.Schedule!, assignment.ScheduleCheckedMs)!.Value;

        Assert.Empty(InstanceAlerts.Collect(between, due + 60_000));
        var notice = Assert.Single(InstanceAlerts.Collect(between, due + 600_000));
        Assert.Equal(
            (
                NoticeKind.Run,
                "hourly/0 was due 10 min ago and has not run; 'pryvd explain hourly/0' shows why. The missed run starts as soon as possible."
            ),
            (notice.Kind, notice.Text)
        );
    }

    /// <summary>S7: the previous primary waits for its node, but that is not an outage.</summary>
    [Fact]
    public void Status_does_not_name_instances_whose_other_copy_has_taken_over()
    {
        var (world, primary) = WorldWithDeadPrimary();
        Assert.EndsWith(
            "is dead and had the primary of db/0; another replica takes over.",
            Assert.Single(Outages(world)).Replace("db/0.1", "db/0", StringComparison.Ordinal),
            StringComparison.Ordinal
        );

        world.Advance(TimeSpan.FromMinutes(1));
        world.Settle();

        Assert.NotEqual(primary.Instance, world.State.Running.Assignments.PrimaryOf(new InstanceId("db", 0))!.Instance);
        Assert.Empty(Outages(world));
    }

    [Fact]
    public void Status_does_not_promise_a_takeover_while_the_failover_is_blocked()
    {
        var (world, primary) = WorldWithDeadPrimary();
        world.Change(primary.Instance, blocked => blocked with { AwaitingMs = long.MaxValue });

        Assert.Contains("cannot run until that node is back", Assert.Single(Outages(world)), StringComparison.Ordinal);
    }

    [Fact]
    public void Without_a_quorum_status_names_instances_that_may_fail_over()
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(8_000, 8_000));
        world.PutComponent(TestSpec.Create("core", 1, HomePolicy.Wait));
        world.PutComponent(TestSpec.Create("any", 1));
        world.Settle();

        var notice = Assert.Single(InstanceAlerts.Leased(world.State, world.State.Nodes.Active.Single().Id));
        Assert.StartsWith("any/0 stops on this node until there is a quorum again", notice.Text, StringComparison.Ordinal);
    }

    private static IEnumerable<string> All(PlanWorld world) =>
        InstanceAlerts.Collect(world.State, world.Input.TimeMs).Select(notice => notice.Text);

    private static IEnumerable<string> Outages(PlanWorld world) =>
        InstanceAlerts.Collect(world.State, world.Input.TimeMs).Where(notice => notice.IsOutage).Select(notice => notice.Text);

    private static (PlanWorld World, Assignment Primary) WorldWithDeadPrimary()
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(8_000, 8_000));
        world.AddNode("n2", new NodeCapacity(8_000, 8_000));
        world.PutComponent(TestSpec.Create("db", 1, HomePolicy.Wait) with { Replicas = 2, Exclusive = true });
        world.Settle();
        var primary = world.State.Running.Assignments.PrimaryOf(new InstanceId("db", 0))!;
        world.State.Running.Assignments.All.ToList().ForEach(copy => world.SetStatus(copy.Instance, InstanceState.Healthy));
        world.SetState(world.State.Nodes.Find(primary.Node)!.Name, NodeState.Dead);
        return (world, primary);
    }
}

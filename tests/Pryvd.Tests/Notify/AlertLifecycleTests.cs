using Pryv.Consensus;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Tests.Cli;
using Pryvd.Tests.Commands;
using static Pryvd.Tests.Notify.AlertSituations;

namespace Pryvd.Tests.Notify;

/// <summary>Follows alerts from their cause to the status and a receiver, and on to their end.</summary>
public sealed class AlertLifecycleTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    /// <summary>Alerts of a node that has no leader, each with the alert that a receiver gets in its place.</summary>
    private static readonly Dictionary<string, AlertCode> Substitutes = new()
    {
        ["no_leader"] = AlertCode.NoLeader,
        ["leased_instances_stopped"] = AlertCode.NoLeader,
        ["disk_unverified"] = AlertCode.NoLeader,
        ["no_upstream"] = AlertCode.NodeDead,
    };

    public static TheoryData<string> Situations =>
        [.. AlertSituations.Names.Except(Substitutes.Keys).Where(name => CodeOf(name).Severity != AlertSeverity.Info)];

    public static TheoryData<string> InfoSituations =>
        [.. AlertSituations.Names.Where(name => CodeOf(name).Severity == AlertSeverity.Info)];

    public static TheoryData<string> LeaderlessSituations => [.. Substitutes.Keys];

    /// <summary>The test notification is not an alert of the cluster; <see cref="ReceiverTests"/> sends it. See also <see cref="FailoverReportTests"/>.</summary>
    [Fact]
    public void Every_alert_code_has_a_situation() =>
        Assert.Equal(
            [AlertCode.FailedOver, AlertCode.GitDeployReport, AlertCode.MaintenanceReport, AlertCode.Test],
            AlertCode.All.Except(AlertSituations.Names.Select(CodeOf))
        );

    [Theory]
    [MemberData(nameof(InfoSituations))]
    public void An_info_is_shown_until_it_ends_and_is_never_sent(string situation)
    {
        var rig = RigFor(situation);
        rig.Run(5 * Minute);
        Assert.Equal(CodeOf(situation), Assert.Single(rig.Active).Code);

        (rig.Cluster, rig.Facts) = (StateOf(null), AlertRig.HealthyFacts);
        rig.Run(5 * Minute);
        Assert.Equal((0, 0), (rig.Active.Count, rig.Sent.Count));
    }

    [Theory]
    [MemberData(nameof(LeaderlessSituations))]
    public void An_alert_of_a_node_without_a_leader_is_shown_there_and_a_leader_sends_its_cause(string situation)
    {
        var rig = RigFor(situation);
        Assert.Single(rig.Active, alert => alert.Code == CodeOf(situation));

        (rig.Cluster, rig.Facts) = (StateOf(null), AlertRig.HealthyFacts);
        if (Substitutes[situation] == AlertCode.NoLeader)
        {
            rig.SkipWithoutLeader(5 * Minute);
        }
        else
        {
            rig.Cluster = StateOf(Substitutes[situation].Name);
            rig.Run(2 * Minute);
            rig.Cluster = StateOf(null);
        }

        rig.Run(5 * Minute);
        Assert.Empty(rig.Active);
        Assert.Equal(Substitutes[situation], Assert.Single(rig.Sent[^1].Resolved).Worst?.Code);
    }

    [Theory]
    [MemberData(nameof(Situations))]
    public void An_alert_is_shown_and_sent_and_ends_when_its_cause_is_fixed(string situation)
    {
        var (code, rig) = (CodeOf(situation), RigFor(situation));
        rig.Run(2 * Minute);

        var shown = Assert.Single(rig.Active, alert => alert.Code == code);
        Assert.InRange(shown.SinceMs, 1, rig.NowMs);
        Assert.DoesNotContain('{', shown.Effect + shown.Command);
        Assert.All(WrittenCommands.In($"`{shown.Command}`"), words =>
            Assert.Null(WrittenCommandTests.FindUsageError("next", words))
        );
        Assert.All(WrittenCommands.In(shown.Text), words => Assert.Null(WrittenCommandTests.FindError("text", words)));
        var sent = Assert.Single(rig.Sent, message => message.Firing.Any(alert => alert.Code == code));
        Assert.All([shown.Text[..20], shown.Effect, shown.Command, ClusterTimeText.Format(shown.SinceMs)], part =>
            Assert.Contains(part, sent.Text, StringComparison.Ordinal)
        );

        (rig.Cluster, rig.Facts) = (StateOf(null), AlertRig.HealthyFacts);
        Assert.Equal(code.IsLoss, rig.Active.Count > 0);
        if (code.IsLoss)
        {
            Assert.Equal(1, rig.Acknowledge(code.Name));
        }

        rig.Run(6 * Minute);
        Assert.Empty(rig.Active);
        Assert.Contains(rig.Sent[^1].Resolved, resolved => resolved.Key == shown.Key);
        Assert.True(rig.Sent[^1].IsAllClear);
        Assert.DoesNotContain(rig.State.Incidents.Values, incident => incident.IsOpen);
    }

    [Fact]
    public void A_healthy_cluster_has_no_alerts_and_writes_nothing()
    {
        var rig = new AlertRig(StateOf(null));
        rig.Run(10 * Minute);

        Assert.Equal((0, 0, 0), (rig.Active.Count, rig.Sent.Count, rig.Writes));
    }

    [Fact]
    public void Short_blips_do_not_add_up_to_an_outage()
    {
        var rig = new AlertRig(StateOf(null));
        for (var deployment = 0; deployment < 10; deployment++)
        {
            rig.Cluster = StateOf("instance_unplaced");
            rig.Run(TimeSpan.FromSeconds(5));
            rig.Cluster = StateOf(null);
            rig.Run(TimeSpan.FromSeconds(30));
        }

        Assert.Equal((0, 0), (rig.Sent.Count, rig.Writes));
    }

    [Fact]
    public void The_reported_outage_lasts_until_the_instance_serves()
    {
        var starting = Failover(1, Make.StartMs) with { State = Pryvd.Model.Jobs.JobState.Running };
        var rig = new AlertRig(WithJob(StateOf(null), starting)) { NodeHistory = [Died(Make.StartMs - 100_000)] };
        rig.Run(Minute);
        rig.Cluster = WithJob(
            StateOf(null),
            Failover(1, Make.StartMs).With(Pryvd.Operations.FailoverJob.ServingMs, Make.StartMs + 60_000)
        );
        rig.Run(Minute);
        rig.Cluster = StateOf(null);
        rig.Run(Minute);

        Assert.Contains("after an outage of 163 s", Assert.Single(rig.Active).Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Lost_writes_stay_until_they_are_acknowledged_although_the_job_and_the_leader_are_gone()
    {
        var rig = new AlertRig(StateOf("writes_lost")) { NodeHistory = [Died(Make.StartMs - 100_000)] };
        rig.Run(Minute);
        rig.Cluster = StateOf(null);
        rig.ChangeLeader();
        rig.Skip(TimeSpan.FromDays(90));
        rig.Run(2 * Minute);

        Assert.Equal(
            "db/0 failed over to n1 after 103 s. Writes between 2027-01-15 07:57:00 UTC and 2027-01-15 08:00:00 UTC are lost; "
                + "they may still be on n2.",
            Assert.Single(rig.Active).Text
        );
        Assert.Single(rig.Sent);
        Assert.Equal(0, rig.Acknowledge("web"));
        Assert.Equal(1, rig.Acknowledge("db"));
        Assert.Empty(rig.Active);
    }

    [Theory]
    [InlineData(135_000)]
    [InlineData(135_001)]
    [InlineData(135_999)]
    public void The_lost_writes_end_when_the_lease_of_the_old_node_expired(long agoMs)
    {
        var job = Failover(1, Make.StartMs).With(JobField.Integer("fenced_ms"), Make.StartMs - agoMs);

        Assert.Contains(
            "Writes between 2027-01-15 07:57:00 UTC and 2027-01-15 07:57:45 UTC are lost",
            Assert.Single(new AlertRig(WithJob(StateOf(null), job)).Active).Text,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Each_loss_is_sent_although_its_instance_already_has_an_alert()
    {
        var rig = new AlertRig(StateOf("standby_outdated"));
        rig.Run(2 * Minute);
        foreach (var id in new[] { 1, 2 })
        {
            rig.Cluster = WithJob(rig.Cluster, Failover(id, rig.NowMs));
            rig.Run(Minute);
            Assert.Equal(AlertCode.WritesLost, Assert.Single(rig.Sent[id].Firing).Code);
        }

        // The jobs are still in the state, and must not raise their alerts again. Each has a loss and a report.
        Assert.Equal(4, rig.Acknowledge("db/0"));
        rig.Run(5 * Minute);
        Assert.Equal(AlertCode.StandbyOutdated, Assert.Single(rig.Active).Code);
    }

    [Fact]
    public void A_failover_after_a_clean_shutdown_is_no_loss()
    {
        var job = Failover(1, Make.StartMs).With(JobField.Integer("shutdown_ms"), Make.StartMs - 180_000);

        Assert.Empty(new AlertRig(WithJob(StateOf(null), job)).Active);
    }

    [Fact]
    public void An_outage_does_not_wait_behind_earlier_messages_and_comes_first()
    {
        var rig = new AlertRig(StateOf(null));
        foreach (var warning in new[] { "reboot_required", "discovery_failed", "run_failed", "node_dead", "guard_outdated" })
        {
            var count = rig.Sent.Count;
            rig.Cluster = StateOf(warning);
            while (rig.Sent.Count == count && rig.NowMs < Make.StartMs + 3_600_000)
            {
                rig.Run(Minute);
            }
        }

        rig.Cluster = rig.Cluster with { Running = StateOf("instance_down").Running };
        rig.Run(TimeSpan.FromSeconds(35));

        Assert.Equal(AlertCode.InstanceDown, rig.Sent[^1].Firing[0].Code);
        Assert.Equal([AlertCode.InstanceDown, AlertCode.GuardOutdated], rig.Active.Select(alert => alert.Code));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_warning_that_becomes_critical_is_sent_again(bool changesLeader)
    {
        var filling = Healthy();
        filling.SetCondition("n1", new NodeCondition(NodeConditionKind.DiskFilling, "The disk of n1 is filling up."));
        var rig = new AlertRig(WithValidCertificates(filling.State));
        rig.Run(2 * Minute);
        if (changesLeader)
        {
            rig.ChangeLeader();
        }

        rig.Cluster = StateOf("disk_problem");
        rig.Run(5 * Minute);

        Assert.Equal([AlertSeverity.Warning, AlertSeverity.Critical], rig.Sent.Select(message => message.Severity));
        Assert.Equal(2, rig.Writes);
    }

    [Fact]
    public void A_second_warning_of_the_same_kind_about_a_node_is_sent_once_and_only_if_it_lasts()
    {
        var one = StateOf("data_left_behind");
        var node = one.Nodes.Active.Single(node => node.Warnings.Any());
        var warnings = NodeWarnings.From([.. node.Warnings, new NodeWarning(NodeWarningKind.ClockWrong, "behind")]);
        var both = one with { Nodes = one.Nodes.Put(node with { Warnings = warnings }) };
        var rig = new AlertRig(one);
        foreach (var (state, seconds, messages) in new[] { (one, 120, 1), (both, 30, 1), (one, 120, 1), (both, 120, 2) })
        {
            rig.Cluster = state;
            rig.Run(TimeSpan.FromSeconds(seconds));
            Assert.Equal(messages, rig.Sent.Count);
        }

        rig.ChangeLeader();
        rig.Run(10 * Minute);
        Assert.Contains("The clock of", Assert.Single(rig.Sent.Skip(1)).Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("reload_failed", "instance_down", 2)]
    [InlineData("instance_down", "frequent_crashes", 1)]
    public void Another_problem_of_an_instance_is_sent_unless_it_is_an_improvement(string first, string second, int messages)
    {
        var rig = new AlertRig(StateOf(first));
        rig.Run(2 * Minute);
        rig.Cluster = StateOf(second);
        rig.Run(10 * Minute);

        Assert.Equal(messages, rig.Sent.Count);
    }

    [Fact]
    public void A_silent_node_with_instances_is_an_outage_that_other_nodes_than_the_leader_show_too()
    {
        var rig = new AlertRig(StateOf(null)) { Facts = AlertRig.HealthyFacts with { Silent = [new NodeId("id-n1")] } };
        rig.Run(TimeSpan.FromSeconds(40));
        Assert.True(Assert.Single(rig.Sent).IsUrgent);

        rig.Facts = AlertRig.HealthyFacts with { Silent = null };
        Assert.Equal((AlertCode.NodeUnreachable, true), (Assert.Single(rig.Active).Code, rig.Active[0].IsOutage));
        Assert.Empty(rig.Unseen);
    }

    [Theory]
    [InlineData("backup_failed")]
    public void An_alert_about_the_backup_of_an_instance_ends_when_the_instance_is_deleted(string situation) =>
        Assert.Empty(new AlertRig(StateOf(situation) with { Running = new Planning.PlanWorld().State.Running }).Active);

    [Theory]
    [InlineData("cluster ports/db", "ports of db")]
    [InlineData("cluster network/n1", "network of n1")]
    [InlineData("message receiver/ops", "receiver ops")]
    [InlineData("disk node/n1", "disk of n1")]
    public void A_resolved_alert_is_named_after_its_subject(string key, string name) => Assert.Equal(name, Notice.NameOf(key));

    [Fact]
    public void An_outage_that_ended_unseen_is_still_sent_and_shown()
    {
        var rig = new AlertRig(StateOf("instance_down")) { IsReceiverDown = true };
        rig.Run(TimeSpan.FromSeconds(45));
        rig.Cluster = StateOf(null);
        Assert.Single(rig.Unseen);
        rig.Run(2 * Minute);
        rig.ChangeLeader();
        rig.IsReceiverDown = false;
        rig.Run(2 * Minute);

        Assert.Contains("db/0 is crash_loop", Assert.Single(rig.Sent).Text, StringComparison.Ordinal);
        var incident = Assert.Single(rig.Unseen);
        Assert.Equal(40_000, incident.EndedMs - incident.SinceMs);
        Assert.Equal(1, rig.Acknowledge());
        Assert.Empty(rig.Unseen);

        rig.Skip(TimeSpan.FromDays(31));
        rig.Run(Minute);
        Assert.Empty(rig.State.Incidents);
    }

    [Fact]
    public void A_dead_node_says_since_when_it_is_down_and_when_its_instances_fail_over()
    {
        var world = Healthy();
        world.Change(Db, db => db with { Spec = db.Spec with { Home = HomePolicy.Standby }, Standby = world.Node("n2").Id });
        world.SetState("n1", NodeState.Dead);
        var rig = new AlertRig(WithValidCertificates(world.State)) { NodeHistory = [Died(Make.StartMs - 36_500)] };

        var alert = Assert.Single(rig.Active);
        Assert.Equal((Make.StartMs - 40_000, Make.StartMs + 80_000), (alert.SinceMs, alert.FailoverMs));
        Assert.StartsWith("n1 is dead; db/0 will fail over to a standby in 80 s.", alert.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(HomePolicy.Standby, InstanceState.Healthy)]
    [InlineData(HomePolicy.Standby, InstanceState.Stopped)]
    [InlineData(HomePolicy.Wait, InstanceState.Healthy)]
    public void The_commands_in_the_alert_of_a_dead_node_name_its_instance(HomePolicy home, InstanceState lastState)
    {
        var world = Healthy();
        world.Change(Db, db => db with { Spec = db.Spec with { Home = home }, Standby = world.Node("n2").Id });
        world.SetStatus(Db, lastState);
        world.SetState("n1", NodeState.Dead);

        var text = Assert.Single(new AlertRig(WithValidCertificates(world.State)).Active).Text;
        var flag = (home, lastState) is (HomePolicy.Standby, InstanceState.Healthy) ? " --machine-off" : "";
        Assert.Contains($"'pryvd failover db/0{flag}'", text, StringComparison.Ordinal);
        Assert.Contains("'pryvd explain db/0'", text, StringComparison.Ordinal);
    }

    [Fact]
    public void An_untested_restore_is_only_info_during_the_first_week_and_ends_with_a_test()
    {
        var state = StateOf("restore_untested");
        var repository = state.Vars.Find(new VarName(VarScope.Cluster, BackupSettings.ToKey))! with { TimeMs = Make.StartMs - 1 };
        var rig = new AlertRig(
            state with
            {
                Vars = state.Vars.Put(repository),
                Backups = state.Backups.SetItem("db/0", Make.StartMs),
            }
        );
        rig.Run(10 * Minute);
        Assert.Equal((AlertSeverity.Info, 0), (Assert.Single(rig.Active).Severity, rig.Sent.Count));

        rig.Cluster = rig.Cluster with { Backups = rig.Cluster.Backups.Add(TestedRestores.KeyOf(Db), rig.NowMs) };
        Assert.Empty(rig.Active);
    }

    private static NodeTransition Died(long timeMs) =>
        new(new NodeId("any"), 1, NodeState.Ready, NodeState.Unreachable, "", new Actor("", -1, 0), timeMs, new LogIndex(1));
}

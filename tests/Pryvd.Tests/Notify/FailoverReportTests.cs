using Pryv.Consensus;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Tests.Commands;
using static Pryvd.Tests.Notify.AlertSituations;

namespace Pryvd.Tests.Notify;

public sealed class FailoverReportTests
{
    private const string Story =
        "db/0 failed over from n2 to n1, because n2 had failed. It was down for 23 s. No flushed write is lost.";

    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private static readonly Job Lossless = Failover(1, Make.StartMs)
        .With(Job.Lossless, true)
        .With(FailoverJob.ServingMs, Make.StartMs + 5_000);

    private readonly AlertRig _rig = new(WithJob(StateOf(null), Lossless))
    {
        NodeHistory =
        [
            new(
                new NodeId("any"),
                1,
                NodeState.Ready,
                NodeState.Unreachable,
                "",
                new Actor("", -1, 0),
                Make.StartMs - 15_000,
                new LogIndex(1)
            ),
        ],
    };

    private IEnumerable<Notice> Sent => _rig.Sent.SelectMany(notification => notification.Failovers);

    [Fact]
    public void A_lossless_failover_is_sent_once_and_shown_for_a_day()
    {
        _rig.Run(5 * Minute);
        _rig.ChangeLeader();
        _rig.Run(5 * Minute);

        var notification = Assert.Single(_rig.Sent);
        Assert.Contains(
            $"- {Story}\n  db/0 has no second copy that could take over.",
            notification.Text,
            StringComparison.Ordinal
        );
        Assert.Equal($"[prod] {Story}", notification.Title);
        Assert.Empty(_rig.Active);
        _rig.Skip(TimeSpan.FromHours(23));
        Assert.Equal(Story, Assert.Single(_rig.Unseen).Text);
        _rig.Skip(TimeSpan.FromHours(1));
        _rig.Run(Minute);
        Assert.Empty(_rig.Unseen);
        Assert.Single(_rig.State.Incidents);
    }

    [Fact]
    public void A_report_that_could_not_be_delivered_is_sent_by_the_next_leader()
    {
        _rig.IsReceiverDown = true;
        _rig.Run(5 * Minute);
        _rig.ChangeLeader();
        _rig.IsReceiverDown = false;
        _rig.Run(5 * Minute);

        Assert.Equal(Story, Assert.Single(Sent).Text);
    }

    [Fact]
    public void A_report_names_the_lost_writes_and_an_instance_that_did_not_start()
    {
        _rig.Cluster = WithJob(StateOf(null), Failover(1, Make.StartMs) with { State = JobState.Failed });
        _rig.Run(5 * Minute);

        Assert.Matches(@"It did not start to serve there\. Writes between .* are lost\.$", Assert.Single(Sent).Text);
    }

    [Fact]
    public void A_dead_node_names_the_instances_that_have_left_it()
    {
        _rig.Cluster = WithJob(StateOf("node_dead"), Lossless.With(Job.From, "n3"));

        Assert.Equal("n3 is dead; it had db/0, which failed over.", Assert.Single(_rig.Active).Text);
    }

    [Theory]
    [InlineData(NodeState.Ready, null)]
    [InlineData(NodeState.Dead, "db/0 failed over from n1 to n2, because n1 had failed.")]
    public void A_promotion_is_reported_unless_it_was_planned(NodeState oldNode, string? expected)
    {
        var world = new Planning.PlanWorld();
        world.AddNode("n1", new(8_000, 8_000));
        world.AddNode("n2", new(8_000, 8_000));
        world.PutComponent(Specs.Files.One("component: db\ncommand: [serve]\nreplicas: 2\nhooks: { follow: [a], promote: [b] }"));
        world.Settle();
        var copies = world.State.Running.Assignments.CopiesOf(Db).OrderBy(copy => copy.Role != InstanceRole.Primary).ToList();
        _rig.Cluster = WithValidCertificates(world.State);
        _rig.Run(Minute);

        world.SetState("n1", oldNode);
        world.Change(copies[0].Instance, copy => copy with { Role = InstanceRole.Follower });
        world.Change(copies[1].Instance, copy => copy with { Role = InstanceRole.Primary });
        _rig.Cluster = WithValidCertificates(world.State);
        _rig.Run(10 * Minute);

        Assert.Equal(expected, Sent.SingleOrDefault()?.Text.Split(" It ")[0]);
    }
}

using System.Text;
using Pryvd.Alerts;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Rows;
using Pryvd.Tests.Planning;

namespace Pryvd.Tests.Api;

/// <summary>V7: conditions that only a machine can detect are shown to operators as notices.</summary>
public sealed class MachineAlertsTests
{
    [Fact]
    public void The_alert_about_a_missing_standby_quotes_the_error_that_its_node_recorded()
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(8_000, 8_000));
        var warning = new NodeWarning(NodeWarningKind.StandbyMissing, "db/0") { Detail = "the disk is too small" };
        var row = NodeRow.Write(world.Node("n1") with { Warnings = NodeWarnings.From([warning]) });
        var state = world.State with { Nodes = world.State.Nodes.Put(NodeRow.Read("n1", Encoding.UTF8.GetString(row))) };

        Assert.Equal(
            "db/0 has no standby, because no copy to n1 has succeeded: the disk is too small.",
            MachineAlerts.Collect(state, 0).First().Text
        );
    }

    [Fact]
    public void A_certificate_served_by_several_proxies_is_one_notice_and_an_outage_once_it_has_expired()
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(8_000, 8_000));
        world.AddNode("n2", new NodeCapacity(8_000, 8_000));
        var end = new DateTimeOffset(2027, 1, 5, 0, 0, 0, TimeSpan.Zero);
        var state = world.State;
        foreach (var node in world.State.Nodes.Active)
        {
            var tags = NodeWarnings.From([
                new NodeWarning(NodeWarningKind.HttpsCertificateExpiring, "www.example.com", end.ToUnixTimeMilliseconds()),
            ]);
            state = state with
            {
                Nodes = state.Nodes.Put(
                    node with
                    {
                        Warnings = tags,
                        Certificate = node.Certificate with { NotAfterMs = long.MaxValue },
                    }
                ),
            };
        }

        var early = Assert.Single(AlertSummary.Limit(MachineAlerts.Collect(state, end.AddDays(-3).ToUnixTimeMilliseconds())));
        Assert.StartsWith(
            "The HTTPS certificate of www.example.com expires on 2027-01-05 and was not renewed",
            early.Text,
            StringComparison.Ordinal
        );
        var late = Assert.Single(AlertSummary.Limit(MachineAlerts.Collect(state, end.AddDays(1).ToUnixTimeMilliseconds())));
        Assert.Equal((false, true), (early.IsOutage, late.IsOutage));
    }
}

using System.Text;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;
using static Pryvd.Tests.Commands.ComponentCommandBuilder;

namespace Pryvd.Tests.Commands;

public sealed class KnownPortsTests
{
    [Fact]
    public void Reported_ports_are_stored_and_follow_the_instance_to_another_node()
    {
        var records = ComponentCommandBuilder.Cluster().WithLatestVersion();
        records.Apply(Put(Spec("shop") with { Home = HomePolicy.Anywhere }));
        records.Apply(Decide(Decision(records, "place", "shop", 0, "n1")));
        var report = Status("id1", records.Assigned("shop", 0), "healthy");
        report.RecordStatuses.Nodes[0].Statuses[0].KnownPorts = "cache: db:3306,9104 db2:5432";

        records.Apply(report);
        records.Apply(Status("id1", records.Assigned("shop", 0), "starting"));
        records.Apply(Decide(Decision(records, "place", "shop", 0, "n2")));

        var moved = records.Assigned("shop", 0);
        var stored = AssignmentRow.Read("shop/0", Encoding.UTF8.GetString(AssignmentRow.Write(moved)), (_, _) => moved.Spec);
        Assert.Equal("id2", stored.Node.Value);
        Assert.Equal([3306, 9104], stored.KnownPorts.For("db"));
        Assert.Empty(stored.KnownPorts.For("cache"));
    }
}

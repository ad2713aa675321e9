using Pryvd.Alerts;
using Pryvd.Model.Alerts;

namespace Pryvd.Tests.Api;

/// <summary>V1: the notices of a large incident fit on one page, and no outage is hidden by other notices.</summary>
public sealed class AlertSummaryTests
{
    [Fact]
    public void The_first_notices_of_each_kind_are_shown_and_the_rest_are_counted()
    {
        var failing = Enumerable
            .Range(0, 500)
            .Select(number => new Notice(AlertCode.InstanceDown, $"instance/web/{number}", $"web/{number} is failed.")
            {
                IsOutage = true,
            });
        var shown = AlertSummary.Limit(
            failing
                .Append(new Notice(AlertCode.InstanceDown, "instance/db/0", "db/0 runs, but with its former file."))
                .Append(new Notice(AlertCode.DiskProblem, "node/n1", "The disk of n1 is full."))
        );

        Assert.Equal(13, shown.Count);
        Assert.Equal("490 more projects need attention. Run 'pryvd ps' to see them.", shown[10].Text);
        Assert.Equal(11, shown.Count(notice => notice.IsOutage));
        Assert.Equal(["instance/db/0", "node/n1"], shown.Skip(11).Select(notice => notice.Subject));
    }

    [Fact]
    public void A_component_with_many_instances_hides_no_other()
    {
        var failing = Enumerable
            .Range(0, 500)
            .Select(number => $"batch/{number}")
            .Append("database/0")
            .Select(name => new Notice(AlertCode.InstanceDown, $"instance/{name}", $"{name} is failed.") { IsOutage = true });
        var shown = AlertSummary.Limit(failing);

        Assert.Equal(["instance/database/0", ""], shown.Skip(9).Select(notice => notice.Subject));
        Assert.StartsWith("491 more ", shown[^1].Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("node node/n1", "n1")]
    [InlineData("instance instance/web/0", "web/0")]
    [InlineData("instance component/web", "web")]
    [InlineData("update component/web", "update of web")]
    [InlineData("backup instance/web/0", "backup of web/0")]
    [InlineData("job job/12", "job 12")]
    [InlineData("cluster cluster/voters", "voters")]
    public void A_resolved_alert_has_a_name(string key, string name) => Assert.Equal(name, Notice.NameOf(key));
}

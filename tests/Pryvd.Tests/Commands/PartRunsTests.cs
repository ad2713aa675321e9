using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;
using Pryvd.Specs;
using Pryvd.Tests.Postgres;

namespace Pryvd.Tests.Commands;

/// <summary>A service with a schedule of its own.</summary>
public sealed class PartRunsTests
{
    private const long HourMs = 3_600_000;

    private const string Shop = """
        component: shop
        parts:
          web: { image: web }
          cron: { image: web, schedule: "@hourly" }
        """;

    private readonly ShopCluster _cluster = new();

    public PartRunsTests() => _cluster.Deploy(Shop);

    private Assignment Instance => _cluster.State.Running.Assignments.ForComponent("shop").Single();

    private Assignment Cron => PartAssignments.For(Instance).Single(part => part.IsScheduledPart);

    [Fact]
    public void A_due_run_starts_once_and_its_end_is_recorded_once()
    {
        Assert.Empty(PartRuns.Due(_cluster.State, Make.StartMs));
        Assert.False(Cron.Wanted);
        var start = Assert.Single(DueAfter(3 * HourMs));

        Assert.Equal("ok", Apply(start));
        Assert.True(Cron.Wanted);
        Assert.Empty(DueAfter(3 * HourMs));
        Assert.NotEqual("ok", Apply(start));

        var report = ComponentCommandBuilder.Status(Instance.Node.Value, Instance, "healthy");
        report
            .RecordStatuses.Nodes[0]
            .Statuses[0]
            .EndedRuns.Add(
                new EndedRun
                {
                    Part = "cron",
                    Run = Cron.Restart,
                    Failure = "no",
                }
            );
        _cluster.Apply(report.Clone());
        Assert.False(Cron.Wanted);
        Apply(start);
        _cluster.Apply(report);

        Assert.True(Cron.Wanted);
        Assert.Equal("no", Assert.Single(Instance.PartSchedules["cron"].Runs).Failure);
        var row = AssignmentRow.Write(Instance);
        Assert.Equal(
            row,
            AssignmentRow.Write(AssignmentRow.Read("shop/0", System.Text.Encoding.UTF8.GetString(row), (_, _) => Instance.Spec))
        );
    }

    [Fact]
    public void The_runs_survive_an_update_and_end_with_the_schedule()
    {
        Apply(DueAfter(3 * HourMs)[0]);

        _cluster.Deploy(Shop.Replace("image: web }", "image: new }", StringComparison.Ordinal));
        Assert.Single(Instance.PartSchedules);

        _cluster.Deploy(Shop.Replace("schedule: \"@hourly\"", "run: once", StringComparison.Ordinal));
        Assert.Empty(Instance.PartSchedules);
    }

    [Fact]
    public void The_key_is_exported()
    {
        Assert.Contains(SpecDiff.Create(null, Instance.Spec).DisplayFields, field => field.Path == "parts.cron.schedule");
    }

    [Theory]
    [InlineData("@hourly", "often", "not a valid schedule")]
    [InlineData("image: web }", "image: web, run: once }", "keeps running")]
    [InlineData("image: web }", "image: web, after: { cron: done } }", "web depends on cron")]
    [InlineData("schedule:", "count: 2, schedule:", "one process")]
    [InlineData("parts:", "ports: { http: { part: cron, port: 80 } }\nparts:", "neither ports nor hooks")]
    public void A_service_that_cannot_stop_between_runs_is_refused(string old, string now, string reason)
    {
        var refusal = Assert.Throws<RpcException>(() => _cluster.Read(Shop.Replace(old, now, StringComparison.Ordinal)));

        Assert.Contains(reason, refusal.Status.Detail, StringComparison.Ordinal);
    }

    private List<ChangeComponent> DueAfter(long ms) => [.. PartRuns.Due(_cluster.State, Make.StartMs + ms)];

    private string Apply(ChangeComponent command) =>
        _cluster.Apply(Make.Envelope(envelope => envelope.ChangeComponent = command)).Code;
}

using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Projects;
using Pryvd.Operations;

namespace Simulation.Components;

/// <summary>No proxy sends a request to a project whose database is changing its primary.</summary>
public sealed class HeldRequestsTests
{
    private const string File = """
        component: shop
        parts:
          db: { image: "postgres:17", data: { pgdata: /var/lib/postgresql/data }, replicas: 3 }
          web: { image: web, cache: true }
        ports: { http: { part: web, node: 8000, port: 80 } }
        routes: { shop.example: http, www.example/shop: http }
        """;

    private readonly ComponentRun _run = new(1, 3, drift: 0.02, isCalm: true) { StepMs = 10 };
    private RouteHolds _holds = RouteHolds.None;

    public HeldRequestsTests()
    {
        _run.Database = new SimDatabase(_run, "shop.db");
        ProjectDatabaseTests.Deploy(_run, File);
        _run.Advance(20_000);
    }

    private ComponentTables Running => _run.State.Newest.Running;

    private Assignment Primary => Running.Assignments.PrimaryOf(new InstanceId("shop.db", 0))!;

    [Fact]
    public void Requests_are_held_from_before_the_primary_stops_until_its_successor_serves()
    {
        var former = Primary;
        var machine = _run.Nodes.Single(node => node.Id == former.Node);
        Assert.Equal(2, CountTargets(_run.NowMs));
        StartSwitchover();

        var drainedMs = 0;
        for (var waitedMs = 0; Primary.Instance == former.Instance || !Running.IsServing(Primary); waitedMs += 10)
        {
            var targets = CountTargets(_run.NowMs);
            var runs = machine.Alive.Any(run => run.Instance.Parent == former.Instance);
            Assert.True(waitedMs < 60_000, string.Join('\n', _run.LogLines.TakeLast(30)));
            Assert.True(targets == 0 || (runs && Primary.Instance == former.Instance));
            drainedMs += targets == 0 && runs && Primary.Instance == former.Instance ? 10 : 0;
            _run.Advance(10);
        }

        Assert.True(drainedMs > 0, "the requests were not held before the primary stopped");
        Assert.Equal(2, CountTargets(_run.NowMs));
    }

    [Fact]
    public void A_database_that_does_not_come_back_holds_the_requests_only_for_a_minute()
    {
        StartSwitchover();
        for (var waitedMs = 0; CountTargets(nowMs: 0) > 0; waitedMs += 10)
        {
            Assert.True(waitedMs < 60_000, string.Join('\n', _run.LogLines.TakeLast(30)));
            _run.Advance(10);
        }

        Assert.Equal((0, 2), (CountTargets(nowMs: 59_000), CountTargets(nowMs: 60_000)));
    }

    private int CountTargets(long nowMs)
    {
        _holds = _holds.Update(Running, nowMs);
        return RouteTable.Build(_run.State.Newest).Sum(route => _holds.Apply(Running, route).AllTargets.Count());
    }

    private void StartSwitchover()
    {
        var job = SwitchoverJob.Create(
            Primary.Instance,
            AutomaticSwitchovers.OtherReplicas(_run.State.Newest, Primary),
            to: null
        );
        _run.Commit(new CommandEnvelope { PutJob = JobRecords.ToProto(new JobChange(job, [])) });
    }
}

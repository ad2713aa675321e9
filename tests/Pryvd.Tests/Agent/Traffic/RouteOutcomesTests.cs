using Pryvd.Agent.Traffic;
using Pryvd.Health;
using Pryvd.Model.Components;
using Pryvd.Tests.Planning;

namespace Pryvd.Tests.Agent.Traffic;

public sealed class RouteOutcomesTests
{
    private const string Host = "web.example";
    private static readonly InstanceId Web = new("web", 0);
    private static readonly ComponentSpec Spec = TestSpec.Create("web", 1) with
    {
        Ports = [new PortSpec("http", 8000)],
        Routes = [new RouteSpec(Host, "http")],
    };

    private readonly FakeTimeProvider _clock = new(DateTimeOffset.UnixEpoch.AddDays(20_000));
    private readonly PlanWorld _world = new();
    private readonly RouteOutcomes _outcomes;

    public RouteOutcomesTests()
    {
        _outcomes = new RouteOutcomes(_clock);
        _world.AddNode("n1", new NodeCapacity(8_000, 8_000));
        _world.PutComponent(Spec);
        _world.Settle();
        _outcomes.Follow(_world.State);
    }

    [Fact]
    public void A_route_fails_from_ten_requests_on_until_it_has_clearly_recovered()
    {
        Send(9, 500);
        Assert.Empty(_outcomes.FindFailing());
        Send(1, 503, upstream: "");
        Send(15, 308, upstream: "");
        Assert.Equal([Host], _outcomes.FindFailing());
        Send(8, 200);
        Assert.Equal([Host], _outcomes.FindFailing());
        Send(8, 404);
        Assert.Empty(_outcomes.FindFailing());
    }

    [Fact]
    public void The_route_of_a_stopped_component_does_not_fail()
    {
        _world.PutComponent(Spec, stopped: true);
        _outcomes.Follow(_world.State);
        Send(20, 503, upstream: "");
        Assert.Empty(_outcomes.FindFailing());
    }

    [Fact]
    public void A_version_is_not_blamed_for_the_gap_or_for_the_start_of_a_program_without_checks()
    {
        Send(3, 200);
        _world.SetStatus(Web, InstanceState.Starting);
        _outcomes.Follow(_world.State);
        Send(20, 500);
        _world.PutComponent(Spec with { Command = ["/bin/other"] });
        _world.Settle();
        _outcomes.Follow(_world.State);
        Send(20, 503);
        Send(1, 500);
        Send(1, 503);

        Assert.Equal(
            ["0 of 3", "2 of 2"],
            _outcomes
                .Read(["web"])
                .Series.Select(series =>
                    $"{series.Seconds.Sum(second => second.Errors)} of {series.Seconds.Sum(second => second.Requests)}"
                )
        );
    }

    private void Send(int count, int status, string upstream = "n1:8000")
    {
        for (var i = 0; i < count; i++)
        {
            _clock.Advance(TimeSpan.FromSeconds(1));
            _outcomes.Add(Host, new AccessLine(Host, upstream, status, 0, 0.01, 0), _ => "web/0");
        }
    }
}

using Pryvd.Agent.Runner;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Postgres;

public sealed class PositionScheduleTests
{
    private readonly ShopCluster _cluster = new();
    private readonly PositionSchedule _schedule = new();

    public PositionScheduleTests()
    {
        _cluster.Deploy(ShopCluster.File);
        for (var round = 0; round < 10; round++)
        {
            _cluster.Replicas.ForEach(copy =>
                _cluster.Positions[copy.Instance] = new ReplicaPosition(copy.Generation, _cluster.Index, 1)
            );
            _cluster.Plan();
        }

        Assert.Equal(_cluster.Replicas, TakeDue());
    }

    [Fact]
    public void Settled_replicas_wait_for_the_next_period_while_another_project_is_deployed()
    {
        _cluster.Deploy("component: blog\nhome: anywhere\ncommand: [sleep, infinity]");

        Assert.Empty(TakeDue(nowMs: 9_000));
        Assert.Equal(_cluster.Replicas, TakeDue(nowMs: 10_000));
    }

    [Fact]
    public void Only_the_replica_whose_hook_failed_is_retried()
    {
        _schedule.Retry([_cluster.Primary]);

        Assert.Equal([_cluster.Primary], TakeDue());
        Assert.Empty(TakeDue());
    }

    [Fact]
    public void All_replicas_are_polled_while_one_is_down_and_once_after_it_has_recovered()
    {
        _cluster.Report(_cluster.Primary, "stopped");
        Assert.Equal(_cluster.Replicas, TakeDue());
        Assert.Equal(_cluster.Replicas, TakeDue());

        _cluster.Report(_cluster.Primary, "healthy");
        Assert.Equal(_cluster.Replicas, TakeDue());
        Assert.Empty(TakeDue());
    }

    private List<Assignment> TakeDue(long nowMs = 0) => _schedule.TakeDue(_cluster.State, _cluster.Replicas, nowMs);
}
